/*
 * care - the cleanings and checks of a listed machine, as its slice tells them to everybody else.
 * Events, the catalog and the dashboard's picture all keep this one struct. Pure.
 */
#ifndef FLY_PROTO_MODEL_CARE_H
#define FLY_PROTO_MODEL_CARE_H

#include "proto/model/placement.h"

enum {
    CARE_CLEAN_MAX_S = 24 * 3600,
    CARE_LEASE_MAX_S = 3600,
};

/* The values of these three equal those of fly.v1.CareState, CarePhase and CareChange. */
enum care_state { CARE_NONE = 0, CARE_CLEANING, CARE_CLEANING_SHARES, CARE_DOWN };
enum care_phase { CARE_IDLE = 0, CARE_WAITING, CARE_RUNNING, CARE_PAUSED, CARE_STOPPING };
enum care_change {
    CARE_CHANGE_CLAIMED = 1,
    CARE_CHANGE_CLEANED,
    CARE_CHANGE_FAILED,
    CARE_CHANGE_DUE,
    CARE_CHANGE_DECLARED,
    CARE_CHANGE_DOWN,
    CARE_CHANGE_UP,
};

/* Without a state, only `clean_s` may differ from zero. */
struct machine_care {
    uint32_t clean_s; /* how long a cleaning may take; 0: the machine is not cleaned */
    uint32_t failures;
    int64_t since_ms; /* wall */
    uint64_t last_vm;
    uint8_t state; /* enum care_state */
    uint8_t phase; /* enum care_phase */
    char last_owner[FLY_SUBJECT_SIZE];
    char output[FLY_NOTE_SIZE]; /* passes note_ok */
};

static inline bool machine_care_given(const struct machine_care *care)
{
    return care != NULL && (care->clean_s != 0 || care->state != CARE_NONE);
}

static inline enum care_state machine_care_state(const struct machine_care *care)
{
    return care != NULL ? (enum care_state)care->state : CARE_NONE;
}

/* Whether the last attempt of its cleaning has failed. */
static inline bool machine_care_fails(const struct machine_care *care)
{
    return machine_care_state(care) != CARE_NONE && care->state != CARE_DOWN && care->failures > 0;
}

/* Logs store these values. */
enum care_action {
    CARE_SET_TIME = 1, /* the row's `clean` */
    CARE_LEASE,
    CARE_RENEW,
    /* These four end a lease. */
    CARE_SUCCEED,
    CARE_FAIL,
    CARE_GIVE_UP,
    CARE_LEAVE_DOWN,
    CARE_LAPSE, /* the leader ends a lease or a pause whose time is up */
    CARE_DECLARE,
    CARE_FAIL_CHECK,
    CARE_PASS_CHECK,
    CARE_SOIL, /* a machine without VMs needs a cleaning after a holder whom the log never knew */
    CARE_ACTION_LAST = CARE_SOIL
};

/* One request about a machine's care. */
struct care_step {
    enum care_action action;
    uint32_t seconds; /* SET_TIME; LEASE and RENEW: the lease */
    uint64_t lease;   /* from LEASE to LEAVE_DOWN */
    uint64_t stamp;   /* checks: an event that preceded the check. Only the leader reads it */
    char output[FLY_NOTE_SIZE];
};

/* Logs are read by this rule, so it must not become stricter. */
static inline bool care_step_ok(const struct care_step *step)
{
    const bool leases = step->action == CARE_LEASE || step->action == CARE_RENEW;
    const bool names_lease = step->action >= CARE_LEASE && step->action <= CARE_LEAVE_DOWN;

    return step->action >= CARE_SET_TIME && step->action <= CARE_ACTION_LAST &&
           names_lease == (step->lease != 0) && note_ok(step->output) &&
           (leases ? step->seconds >= 1 && step->seconds <= CARE_LEASE_MAX_S
                   : step->seconds <= CARE_CLEAN_MAX_S);
}

#endif
