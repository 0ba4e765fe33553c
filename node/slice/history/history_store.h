/*
 * history_store - brings the events of the slice here from its owner's ring into its history's
 * files, a second later, and reads them back: each time on a thread, so that the loop never waits.
 *
 * Nothing is lost by a crash within that second: the log and `past` fill the ring again. Shell; the
 * loop's thread.
 */
#ifndef FLY_NODE_SLICE_HISTORY_HISTORY_STORE_H
#define FLY_NODE_SLICE_HISTORY_HISTORY_STORE_H

#include "node/slice/core/leader/owner.h"

struct history_store;

/* `blocks` as history_files_read has them, lent. */
typedef void history_told(void *user, uint64_t context, struct fly_bytes blocks);

/* `state`: the node's folder. */
struct history_store *history_store_create(const char *state);
/* Waits for the disk, and tells who waits for blocks. NULL is fine. */
void history_store_destroy(struct history_store *h);
/* `owner` NULL: the slice is not led here now. */
void history_store_turn(struct history_store *h, struct owner *owner, int64_t now_ms);
int64_t history_store_deadline(const struct history_store *h, int64_t now_ms);
/* `told` runs in a later turn. False: too many read now. */
bool history_store_read(struct history_store *h, uint64_t incarnation, uint64_t upto,
                        history_told *told, void *user, uint64_t context);

#endif
