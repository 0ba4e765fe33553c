/*
 * groups - an app's volumes as the units that are copied, moved and promoted. Pure.
 */
#ifndef FLY_NODE_APPS_CORE_STANDBY_GROUPS_H
#define FLY_NODE_APPS_CORE_STANDBY_GROUPS_H

#include "node/platform/apps/core/record.h"
#include "node/platform/standby/core/entry.h"

struct volume_names {
    char *names[STANDBY_VOLUMES_MAX];
    size_t count;
    uint32_t slice; /* of their host */
};

/* The volumes that the release's processes share with `volume`, directly or through one another.
 * False: no process has it, or there are too many. */
bool groups_find(const Fly__V1__AppRelease *release, const char *volume, struct volume_names *out);
/* The latest entry that names the volume; NULL: none does. */
const Fly__V1__AppStandby *groups_entry_of(const Fly__V1__App *app, const char *volume);
/* Whether an entry with a standby names the volume. */
bool groups_cover(const Fly__V1__App *app, const char *volume);
/* A volume that a running process would lose if only the entry's first `count` volumes went to
 * another host with it; NULL: there is none. */
const char *groups_left_behind(const Fly__V1__App *app, const Fly__V1__AppStandby *entry,
                               size_t count);
/* How many of the entry's first volumes the reported copy has. */
size_t groups_copied(const Fly__V1__AppStandby *entry, const Fly__V1__StandbyReport *report);
/* Adds a name unless the list has it. False: the list is full. */
bool groups_add_name(struct volume_names *names, char *volume);
/* NULL is allowed for the app, and returned if it has no such entry. */
const Fly__V1__AppStandby *groups_entry(const Fly__V1__App *app, uint64_t id);
bool groups_include(const Fly__V1__AppStandby *entry, const Fly__V1__AppProcess *p);
/* The same, or the process has no volumes and shares its network with one that is included. */
bool groups_carry(const Fly__V1__AppRelease *release, const Fly__V1__AppStandby *entry,
                  const Fly__V1__AppProcess *p);
/* Whether the host has a standby of the process's volumes. */
bool groups_stand_by(const Fly__V1__App *app, const Fly__V1__AppProcess *p, uint32_t slice);
/* Whether the group moves to its standby when its primary shuts down. */
bool groups_evacuate(const Fly__V1__AppStandby *entry);
/* Whether the host is a primary or a standby with failover whose shutdown the record does not show.
 * If the host stopped now, a failover could promote a copy that lacks the primary's last writes. */
bool groups_miss_shutdown(const Fly__V1__App *app, uint32_t slice);
/* Whether a host that shuts down should wait for a move: one in progress, or with `undecided` also
 * one that the coordinator may still begin. */
bool groups_delay_shutdown(const Fly__V1__App *app, uint32_t slice, bool undecided);

#endif
