/*
 * moved - a slice's folder says that its log is in etcd now: what else is in it counts no more.
 *
 *   flylight-moved 1
 *   slice 0a1b2c
 *   etcd http://10.0.0.5:2379
 *   under way
 *
 * The last line is there until this node has led there: if etcd has nothing, the folder counts.
 * Shell.
 */
#ifndef FLY_NODE_SLICE_MOVED_H
#define FLY_NODE_SLICE_MOVED_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/status.h"

enum { MOVED_SERVERS_SIZE = 2048 };

struct moved {
    uint32_t tag; /* 0: it did not move */
    char servers[MOVED_SERVERS_SIZE];
    bool under_way;
};

enum fly_status moved_read(const char *dir, struct moved *out, struct fly_error *error);
enum fly_status moved_write(const char *dir, const struct moved *moved, struct fly_error *error);
/* The folder counts again. */
enum fly_status moved_remove(const char *dir, struct fly_error *error);

#endif
