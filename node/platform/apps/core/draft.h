/*
 * draft - the next version of a record, while it is being written. Pure.
 *
 * A draft borrows the strings of its source and of whatever is put into it. Pack `app` to keep it.
 */
#ifndef FLY_NODE_APPS_CORE_DRAFT_H
#define FLY_NODE_APPS_CORE_DRAFT_H

#include "node/platform/apps/core/record.h"
#include "node/platform/standby/core/entry.h"
#include "proto/model/snapshot.h"

enum {
    DRAFT_EVENTS_MAX = 8,
    DRAFT_REPORT_SIZE = 3 * APP_TEXT_SIZE,
    DRAFT_MEMBERS_MAX = 64, /* volumes of databases in the groups of one app */
    DRAFT_PORTS_MAX = 512,
};

struct draft_release {
    Fly__V1__AppRelease pb;
    Fly__V1__AppProcess processes[APP_PROCESSES_MAX];
    Fly__V1__AppProcess *pointers[APP_PROCESSES_MAX];
};

/* A new promotion, and the list of its entry. */
struct draft_promotion {
    Fly__V1__StandbyPromotion pb;
    Fly__V1__StandbyPromotion *list[STANDBY_PROMOTIONS_MAX];
};

/* Once ledger.c has changed the list. */
struct draft_entrances {
    Fly__V1__AppEntrances pb;
    Fly__V1__AppEntrance list[APP_ENTRANCES_MAX];
    Fly__V1__AppEntrance *pointers[APP_ENTRANCES_MAX];
    char ports[DRAFT_PORTS_MAX][APP_PORT_NAME_SIZE]; /* the names of new entries */
    size_t port_count;
};

/* Too large for a stack. */
struct app_draft {
    Fly__V1__App app;
    bool changed;
    struct draft_release current;
    struct draft_release next;
    Fly__V1__AppRollout rollout;
    Fly__V1__AppProcess command;
    Fly__V1__AppFollow follow;
    Fly__V1__AppRestore restoring;
    Fly__V1__AppSlot slots[APP_SLOTS_MAX];
    Fly__V1__AppSlot *slot_pointers[APP_SLOTS_MAX];
    Fly__V1__AppRestart restarts[APP_RESTARTS_MAX];
    Fly__V1__AppRestart *restart_pointers[APP_RESTARTS_MAX];
    Fly__V1__AppStandby standbys[APP_STANDBYS_MAX];
    Fly__V1__AppStandby *standby_pointers[APP_STANDBYS_MAX];
    char *standby_volumes[4 * STANDBY_VOLUMES_MAX]; /* of new and changed entries */
    size_t standby_volume_count;
    Fly__V1__StandbyMember members[8 * DRAFT_MEMBERS_MAX]; /* of changed entries */
    Fly__V1__StandbyMember *member_pointers[8 * DRAFT_MEMBERS_MAX];
    size_t member_count;
    struct draft_promotion promotions[APP_STANDBYS_MAX];
    size_t promotion_count;
    Fly__V1__AppProtection protection;
    struct draft_entrances entrances;
    Fly__V1__AppNameHold name_hold;
    int64_t hold_times[APP_NAME_HOLDS_MAX];
    Fly__V1__AppProcessAddress addresses[2 * APP_PROCESSES_MAX]; /* once addresses_assign has run */
    Fly__V1__AppProcessAddress *address_pointers[2 * APP_PROCESSES_MAX];
    Fly__V1__AppSnapshot snapshots[APP_SNAPSHOTS_MAX]; /* of the rollout */
    Fly__V1__AppSnapshot *snapshot_pointers[APP_SNAPSHOTS_MAX];
    char *snapshot_volumes[APP_SNAPSHOTS_MAX][SNAPSHOT_VOLUMES_MAX]; /* of new ones */
    Fly__V1__AppSnapshot *kept_snapshots[APP_SNAPSHOTS_MAX];
    char data_warning[DRAFT_REPORT_SIZE]; /* these two are for the event that ends the rollout */
    char data_note[DRAFT_REPORT_SIZE];
    uint64_t changes[APP_CHANGES_MAX];
    uint32_t keepers[APP_KEEPERS];
    uint32_t discarded[APP_DISCARDED_MAX];
    char *collaborators[APP_COLLABORATORS_MAX];
    Fly__V1__AppEvent *history[APP_HISTORY_MAX];
    Fly__V1__AppEvent *superseded[APP_SUPERSEDED_MAX];
    Fly__V1__AppEvent events[DRAFT_EVENTS_MAX];
    char texts[DRAFT_EVENTS_MAX][APP_TEXT_SIZE];
    char warning[APP_TEXT_SIZE];
    char failure_cause[APP_TEXT_SIZE]; /* of the rollout */
    size_t event_count;
};

/* Copies a valid record. */
void draft_begin(struct app_draft *d, const Fly__V1__App *source);
/* Begins the first record of an app. */
void draft_begin_empty(struct app_draft *d, const char *owner, const char *name);
/* Marks the draft as a user's change with this id. */
void draft_sign_change(struct app_draft *d, uint64_t id, uint64_t step_id);
/* Marks the draft as one of the cluster's own changes. */
void draft_sign_step(struct app_draft *d, uint64_t step_id);

/* NULL removes the release or rollout. Slots are left as they are. */
void draft_set_current(struct app_draft *d, const Fly__V1__AppRelease *release);
void draft_set_rollout(struct app_draft *d, const Fly__V1__AppRollout *rollout);
/* Borrows the preset, which may be NULL. Hosts drop the previous one. */
void draft_set_preset(struct app_draft *d, Fly__V1__AppPreset *preset);
/* Makes hosts drop the stored release. */
void draft_discard(struct app_draft *d, uint32_t number);

/* NULL: the record has no room for another slot. */
Fly__V1__AppSlot *draft_add_slot(struct app_draft *d, const Fly__V1__AppProcess *p, uint32_t slice);
/* Later slots move down by one. */
void draft_drop_slot(struct app_draft *d, size_t index);
void draft_drop_slots_of(struct app_draft *d, const Fly__V1__AppProcess *p);
/* Drops the slots of processes that the record no longer has. */
void draft_drop_orphans(struct app_draft *d);
/* Asks the VM's host to restart it once. A full list loses its oldest entry. */
void draft_add_restart(struct app_draft *d, const Fly__V1__Vm *vm);
void draft_drop_restart(struct app_draft *d, size_t index);
/* Asks hosts to start the app's stopped and broken replicas, once. */
void draft_revive(struct app_draft *d);

/* Adds an event to the history. The caller may fill in further fields. */
__attribute__((format(printf, 5, 6))) Fly__V1__AppEvent *
draft_event(struct app_draft *d, Fly__V1__AppEventKind kind, int64_t time_ms, const char *by,
            const char *format, ...);

#endif
