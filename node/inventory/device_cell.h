/*
 * device_cell - the cell `devices` of a machines file, as people and other schedulers write it.
 *
 * Every kind needs a count: "gpu=4", "gpu:4", "gpu x4" or "4x gpu". In the last two forms, a known
 * model of a GPU stands for the kind gpu, as in "4x NVIDIA A100". Any other word might be a remark,
 * so it makes the whole cell unreadable. A kind may list its numbers instead: "gpu=[0 1 3]". That
 * needs the brackets, or the list "gpu=3" would be a count. Pure.
 */
#ifndef FLY_NODE_INVENTORY_DEVICE_CELL_H
#define FLY_NODE_INVENTORY_DEVICE_CELL_H

#include "proto/model/devices.h"

/* An empty cell, "-" and a count of 0 mean no device. After a failure, `out` is empty. */
enum fly_status device_cell_read(const char *cell, struct devices *out, struct fly_error *error);
/* Of a cell that could not be read: whether it was meant as a list of numbers. */
bool device_cell_resembles_list(const char *cell);

#endif
