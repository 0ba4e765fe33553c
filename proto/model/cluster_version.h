/*
 * cluster_version - which releases work together, and what each version of a cluster allows. Pure.
 *
 * A release is major << 16 | minor << 8 | patch, as nodes announce it by gossip. A cluster stores
 * one version, a release without its patch. That version only grows, once every member has served
 * with the release. Programs work with the previous release, so no cluster counts as older than
 * that.
 */
#ifndef FLY_PROTO_MODEL_CLUSTER_VERSION_H
#define FLY_PROTO_MODEL_CLUSTER_VERSION_H

#include <stdbool.h>
#include <stdint.h>

enum {
    SOFTWARE_CURRENT = 21 << 8,
    SOFTWARE_PREVIOUS = 20 << 8,
    SOFTWARE_TEXT_SIZE = 16,
};

/*
 * ALLOWS: a format, field or method that the release before `minor` would drop or refuse. The text
 * completes "... needs Flylight 0.N.0". tests/lint/versions fails once every cluster has the row.
 * MIGRATES: a node converts what it has stored, once it has served in a cluster of that version.
 * Such a row stays, because every release opens all earlier data.
 */
#define CLUSTER_CHANGES(ALLOWS, MIGRATES)                                                          \
    ALLOWS(CHANGE_RESTORED_MACHINES, 21, "closing the machines that a restore adds")               \
    ALLOWS(CHANGE_WAITERS_OF_EDGES, 21, "moving detached waiters to another edge")                 \
    ALLOWS(CHANGE_VOLUME_RECORDS, 21, "the table of volumes")                                      \
    ALLOWS(CHANGE_PURGING_RESTORES, 21, "a restore or an import with --purge")                     \
    ALLOWS(CHANGE_TIMED_CANDIDATES, 21, "listing the machines that are free at a time")            \
    ALLOWS(CHANGE_JOB_CANCELLERS, 21, "recording who has cancelled a job")                         \
    ALLOWS(CHANGE_LONG_CALENDARS, 21, "a longer calendar of bookings")                             \
    ALLOWS(CHANGE_WAITERS_OF_MACHINES, 21, "listing the waiters of a machine")                     \
    ALLOWS(CHANGE_DEVICE_LISTS, 21, "a list of a machine's devices")                               \
    ALLOWS(CHANGE_SSH_KEYS, 21, "keeping SSH keys in the cluster")                                 \
    ALLOWS(CHANGE_EXTEND_UNTIL, 21, "an extension to a time")                                      \
    ALLOWS(CHANGE_STEADY_STAMPS, 21, "dating events by a clock that ignores short jumps")          \
    ALLOWS(CHANGE_TEAMS, 21, "a team")                                                             \
    ALLOWS(CHANGE_GUESTS, 21, "a guest or a hand-over")                                            \
    ALLOWS(CHANGE_MOVED_BOOKINGS, 21, "moving a booking")                                          \
    ALLOWS(CHANGE_MAINTENANCES, 21, "a maintenance")                                               \
    ALLOWS(CHANGE_IDLE_RESERVATIONS, 21, "shortening idle reservations")                           \
    ALLOWS(CHANGE_GROUP_BOOKINGS, 21, "a booking of anything but one named machine")               \
    ALLOWS(CHANGE_RECENT_LEDGER, 21, "a file of the ledger's recent changes")                      \
    MIGRATES(CHANGE_CORDONS_FILE, 19, "the ledger replaces the file `cordons`")

enum cluster_change {
#define ROW(name, minor, what) name,
    CLUSTER_CHANGES(ROW, ROW)
#undef ROW
};

/* Here and below, `version` is 0 if the cluster has stored none. */
uint32_t cluster_version_effective(uint32_t version);
bool cluster_version_has(uint32_t version, enum cluster_change change);
uint32_t cluster_change_version(enum cluster_change change);
const char *cluster_change_text(enum cluster_change change);

/* Whether a node of this release cannot be a member of a cluster of this version. */
bool software_is_too_old(uint32_t release, uint32_t version);
/* The release of a text such as "0.19.0"; 0 if it is none. */
uint32_t software_parse(const char *text);
/* Returns `out`. */
const char *software_format(uint32_t release, char out[static SOFTWARE_TEXT_SIZE]);

#endif
