/*
 * volume_records - keeps this host's part of the table of volumes true (core/volume_table.h). The
 * loop's thread only.
 */
#ifndef FLY_NODE_STORAGE_VOLUME_RECORDS_H
#define FLY_NODE_STORAGE_VOLUME_RECORDS_H

#include <stdbool.h>
#include <stdint.h>

#include "fly/v1/common.pb-c.h"

struct front;

/* Before a launch: tells the agent which of its volumes this host has had, because the agent may
 * have lost that knowledge with them. `w` may be NULL. False: the agent is too busy. */
bool volume_records_expect(struct front *f, const char *owner, const Fly__V1__Workload *w);
/* Before this host may create the volume. Returns what to pass to volume_records_await; of several
 * results, the highest. */
uint64_t volume_records_plan(struct front *f, const char *owner, const char *name);
typedef void volume_recorded(struct front *f, void *user);
/* Calls `then` once the living peers have stored the plans, perhaps at once. A peer that cannot
 * store them delays that by only a few seconds. */
void volume_records_await(struct front *f, uint64_t plans, volume_recorded *then, void *user);
/* Before this host may remove the volume. */
void volume_records_note_removal(struct front *f, const char *owner, const char *name);
/* This host's volumes may have changed in another way. */
void volume_records_refresh(struct front *f);
/* A caller is about to compare this host's volumes with their records. */
void volume_records_verify(struct front *f);

/* The feature's hooks. */
void volume_records_turn(struct front *f, int64_t now_ms);
int64_t volume_records_deadline(const struct front *f);
void volume_records_close(struct front *f);

#endif
