/*
 * progress - what this node's host remembers of one app: the processes that it stores or has
 * refused, its calls in flight, and its probes.
 */
#ifndef FLY_NODE_APPS_HOST_PROGRESS_H
#define FLY_NODE_APPS_HOST_PROGRESS_H

#include "node/platform/apps/core/decide/host.h"
#include "node/platform/apps/host/observations.h"
#include "node/platform/apps/host/probe.h"
#include "node/platform/apps/records/shared_state.h"
#include "node/platform/runtime/keeper/base/start_state.h"
#include "proto/base/bytes.h"

struct stock {
    uint32_t release;
    char digest[FLY_LABELS_SIZE];
    enum app_stock state;
    uint32_t failures; /* in a row; 0: `cause` is not valid */
    int64_t retry_ms;
    bool was_stored;    /* it stays set while the host repeats the fetch to verify that */
    bool launch_failed; /* rather than the fetch */
    bool transient;
    bool open; /* as in the stored workload */
    char cause[APP_TEXT_SIZE];
};

struct start_sample {
    uint64_t vm;
    struct start_state state;
};

struct app_progress {
    struct stock *stocks;
    size_t stock_count;
    uint32_t calls; /* to slice owners and the agent */
    bool failed;    /* one of them did */
    int64_t retry_ms;
    uint64_t reviving; /* the entry's version for which those calls complete `revives`; 0: none */
    uint64_t revived;  /* the version for which refusals were last forgotten */
    int64_t
        restart_ms; /* when the replicas that could not start get another try; 0: there are none */
    bool attention;
    struct probe probes[2];      /* of the previous release and the new one */
    struct start_sample *starts; /* of the replicas that progress_choose_starts names */
    size_t start_count;
    int64_t starts_ms; /* when the agent reported them */
    int64_t starts_due_ms;
    int64_t starts_until_ms; /* without a rollout, the host asks until then */
    bool asks_starts;
    struct observations observations;
    Fly__V1__AppSnapshotReport **snapshots; /* the agent's latest answers */
    size_t snapshot_count;
    uint32_t snapshot_calls;
    int64_t snapshots_due_ms;
    int64_t hurry_due_ms;
};

/* Creates it on first use. */
struct app_progress *progress_of(struct app_entry *entry);
void progress_free(struct app_entry *entry);
/* Frees it if the app is destroyed, and the host has finished all its work for the app. */
void progress_free_if_done(struct app_entry *entry, int64_t now_ms);

/* NULL: the host knows nothing of the process. */
struct stock *progress_find(const struct app_entry *entry, uint32_t release, const char *digest);
struct stock *progress_stock(struct app_entry *entry, const Fly__V1__AppProcess *p);
/* Forgets the processes that the record no longer has, and ends pauses. Returns the next end. */
int64_t progress_tidy(struct app_entry *entry, int64_t now_ms);
/* Takes the report, which replaces an earlier one about its snapshot. */
void progress_put_snapshot(struct app_entry *entry, Fly__V1__AppSnapshotReport *report);
/* `cause` completes "machine M …". The pause before the next attempt grows with each failure. */
void progress_refuse(struct stock *stock, bool transient, const char *cause, int64_t now_ms);
/* After a step of the host's own share. Returns when the next retry of refused replicas is due. */
int64_t progress_pace_retries(struct app_entry *entry, bool refused, bool retried, int64_t now_ms);
/* Whether the host has the workload and its files. `stock` may be NULL. */
bool progress_has_files(const struct stock *stock);
/* Whether the host stores an open workload that the record does not call open. */
bool progress_finds_open(const struct app_entry *entry);
/* Whether the coordinator should still hear of the last failure. */
bool progress_reports(const struct stock *stock, int64_t now_ms);

/* Writes the IDs of the replicas whose starts the host needs to know now: those of a rollout that
 * have volumes, and for a while those of services with volumes, which may run a database. */
void progress_choose_starts(struct app_entry *entry, const struct app_share *share, int64_t now_ms,
                            struct fly_writer *ids);
/* NULL: the agent has not been asked about this VM. `progress` may be NULL. */
const struct start_state *progress_find_start(const struct app_progress *progress, uint64_t vm);

/* Fills in the share of a slice, for app_host_step. `host` may be NULL. */
struct app_share progress_share(struct reconciler *r, struct app_entry *entry,
                                const struct led_slice *slice, const Fly__V1__AppHostReport *host,
                                struct pool *pool, int64_t now_ms);

#endif
