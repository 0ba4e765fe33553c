/*
 * work_entry - the bytes of a log entry that holds commands for queues.
 *
 *   batch   0 magic F2 | 1 version 1 | 2 count u16 | 4 wall_ms i64 | 12 slice_ms i64 | 20 boot u64
 *           28 batch u64 | 36 commands
 *   command type u8 | size u16 | body[size]                          (all little-endian)
 *
 * An entry of its own kind, since data of jobs is larger than anything else in a slice's log. A
 * version or type of a newer node is UNIMPLEMENTED. Pure.
 */
#ifndef FLY_NODE_SLICE_CORE_QUEUE_WORK_ENTRY_H
#define FLY_NODE_SLICE_CORE_QUEUE_WORK_ENTRY_H

#include "node/slice/core/base/entry.h"
#include "node/slice/core/queue/work.h"

enum { WORK_COMMAND_BYTES_MAX = 3 + 64 + 64 + 64 + WORK_INLINE_MAX };

/* Whether these bytes are such an entry, by their first one. */
bool work_entry_is(const uint8_t *data, size_t size);
/* Writes the head for `count` commands. */
void work_entry_head_put(struct fly_writer *w, const struct batch_head *head);
void work_command_put(struct fly_writer *w, const struct work_command *c);
enum fly_status work_entry_head_get(struct fly_reader *r, struct batch_head *out,
                                    struct fly_error *error);
/* `out->data` borrows from the reader's bytes. */
enum fly_status work_command_get(struct fly_reader *r, struct work_command *out,
                                 struct fly_error *error);

#endif
