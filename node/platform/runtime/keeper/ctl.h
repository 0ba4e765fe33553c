/*
 * ctl - the socket `ctl` in the keeper's folder: one JSON object a line, each answered by one line.
 * Shell.
 *
 *   {"do":"watch"}                                   the state, and again at each change
 *   {"do":"stop","grace_ms":10000}                   drains, sends the stop signal, then kills
 *   {"do":"kill"}  {"do":"start"}  {"do":"restart","grace_ms":10000}
 *   {"do":"hurry"}                                   a successor waits for the stop (drain.h)
 *   {"do":"hurry_restart"}                           the same, but only if a restart is draining
 *   {"do":"end"}                                     kills it and ends the keeper
 *   {"do":"end","lease_ended":true}                  the same, because its volumes' lease is over
 *   {"do":"lease","until_ms":86400000}               renews its lease, if it has one (lease.h)
 *   {"do":"bind","address":"10.0.0.7"}               the host's address, which may be a new one
 *   {"do":"log","since":BYTE,"follow":true}          {"from":BYTE}, then raw lines; a negative
 * since counts from the end, and finds a line's beginning
 *   {"do":"delete_log"}                              {"from":BYTE}: the next line's first
 *   {"do":"dial"}                                    the answer carries a socket to the VM's port
 *   {"do":"link",…}  {"do":"link_udp",…}             for the private network (private/link_wire.h)
 *   {"do":"exec","command":[…],"terminal":"xterm"}   with one terminal, and its TERM; or without,
 *                                                    and with descriptors 0, 1 and 2. When the
 *                                                    program has ended, {"exit_code":N} follows
 *   {"do":"exec","command":[…],"log":"it begins"}    the same without descriptors: the log gets
 *                                                    these words, and what the program prints.
 *                                                    This is a scheduled run. If a stop reaches
 *                                                    it, its answer has "stopped" and "timed_out"
 *   {"do":"exec_with",…}                             exec with any of "user", "env" (a list) and
 *                                                    "directory". "copy":true replaces the command
 *                                                    with flyinit's end of `flyrpc cp`
 *                                                    (guest/helper.h)
 *   {"do":"size","rows":24,"columns":80}             of that terminal, from now on
 *   {"do":"signal","signal":2}                       for that program and its group
 *   {"do":"stats"}                                   what the VM takes, and took lately (stats.h)
 *
 * A program that was started here is hung up, and soon killed with all that it started, when the
 * connection ends. Answers are {"ok":true} or {"error":"…"}. stop, kill, start and restart may
 * carry "turn", which the states have from then on. Who reads too slowly is cut off: a watcher gets
 * the present state when it comes again, and a reader of the log knows how far it came.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_CTL_H
#define FLY_NODE_RUNTIME_KEEPER_CTL_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "node/platform/runtime/keeper/base/child.h"
#include "node/platform/runtime/keeper/base/lease.h"
#include "node/platform/runtime/keeper/base/life.h"
#include "node/platform/runtime/keeper/base/loop.h"
#include "node/platform/runtime/keeper/base/vm.h"
#include "node/platform/runtime/keeper/log/output.h"
#include "node/platform/runtime/keeper/log/ring.h"
#include "node/platform/runtime/keeper/net/inside.h"
#include "node/platform/runtime/keeper/oci/stats.h"
#include "node/platform/runtime/keeper/private_net/inbound.h"

enum { CTL_LINE_MAX = 65536, CTL_CLIENTS_MAX = 1000, CTL_FDS = 3 };

enum ctl_want { CTL_STOP, CTL_START, CTL_RESTART, CTL_END };

struct ctl {
    struct loop *loop;
    struct fly_list *children;
    struct ring *ring;
    struct output *output;
    const struct inside *inside;
    const struct vm *vm;
    const char *root; /* of the runtime */
    bool without_unified;
    struct stats *stats;
    struct lease *lease;
    struct inbound *inbound;
    struct database_guard *databases;
    bool (*vm_lives)(const struct ctl *ctl);
    const char *(*state)(struct ctl *ctl); /* the present line */
    /* `turn`: negative: as it was */
    void (*want)(struct ctl *ctl, enum ctl_want want, int64_t grace_ms, int64_t turn);
    void (*hurry)(struct ctl *ctl, bool only_restart);
    const struct life *life;
    bool (*bind)(struct ctl *ctl, const char *address); /* false: it is no IP address */

    struct loop_timer late; /* programs that should have ended with the VM */
    struct loop_watch listener;
    struct fly_list clients;
    uint32_t count;
};

/* What stands before `late` is set. False: errno. */
bool ctl_open(struct ctl *ctl);
/* A new state line for those who watch. */
void ctl_tell(struct ctl *ctl, const char *line);
/* The VM ends: so do the programs that were started in it, even if their runtime hangs. */
void ctl_ending(struct ctl *ctl);
/* Whether a command from `exec` is running in the VM. */
bool ctl_runs_command(const struct ctl *ctl);
/* Scheduled runs stop before the program does, because its exit ends the whole container. */
bool ctl_has_scheduled_runs(const struct ctl *ctl);
void ctl_stop_scheduled_runs(struct ctl *ctl);
/* Their stop timeout is over. */
void ctl_kill_scheduled_runs(struct ctl *ctl);
/* For those who asked what the VM takes. */
void ctl_sampled(struct ctl *ctl);
/* The ring has more, for those who follow it. */
void ctl_grown(struct ctl *ctl);

#endif
