/*
 * retained_logs - the logs of apps' destroyed replicas. Everything runs on the agent's thread.
 */
#ifndef FLY_NODE_RUNTIME_AGENT_RETAINED_LOGS_H
#define FLY_NODE_RUNTIME_AGENT_RETAINED_LOGS_H

#include "fly/v1/app_logs.pb-c.h"
#include "node/platform/runtime/agent/agent.h"
#include "node/platform/runtime/keeper/base/loop.h"
#include "node/statedir/folder.h"

/* The oldest logs are deleted first. The limits for an app apply on each host. */
enum {
    RETAINED_MS = 24 * 3600 * 1000,
    RETAINED_APP_LOGS = 64,
    RETAINED_APP_BYTES = 64 << 20,
    RETAINED_HOST_LOGS = 1024,
    RETAINED_HOST_BYTES = 256 << 20,
};

struct retained_log {
    uint64_t vm;
    Fly__V1__RetainedLog *log;
};

/* A reader that follows a replica which is still stopping. */
struct retained_wait {
    struct fly_list link;
    struct loop_timer timer;
    struct agent *agent;
    uint64_t ticket;
    Fly__V1__AgentLogRequest request;
};

struct retained_logs {
    struct folder dir;
    struct retained_log *list; /* newest first */
    size_t count;
    struct fly_list waiting;
};

void retained_logs_init(struct retained_logs *r);
enum fly_status retained_logs_open(struct retained_logs *r, const struct folder *state,
                                   struct fly_error *error);
void retained_logs_close(struct retained_logs *r);

/* Records in the VM's directory that the VM is a replica, if it is one. */
void retained_logs_note(struct agent *a, const struct agent_vm *vm);
/* Takes a replica's log out of the VM's directory, after the keeper has exited. */
void retained_logs_keep(struct agent *a, uint64_t vm);
/* Describes a replica whose log is still in its VM's directory. The caller frees the result. */
Fly__V1__RetainedLog *retained_logs_pending(const struct agent *a, uint64_t vm);
/* The same, also after retained_logs_keep. */
Fly__V1__RetainedLog *retained_logs_describe(const struct agent *a, uint64_t vm);

void retained_logs_expire(struct retained_logs *r);
void retained_logs_remove(struct retained_logs *r, size_t index);

/* AGENT_LOGS (retained_read.c): `question` is a packed fly.v1.AgentLogRequest. */
void retained_logs_answer(struct agent *a, struct fly_bytes question, uint64_t ticket);

#endif
