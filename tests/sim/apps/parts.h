/*
 * parts - the parts of the simulator. Each part calls only those above it.
 */
#ifndef FLY_TESTS_SIM_APPS_PARTS_H
#define FLY_TESTS_SIM_APPS_PARTS_H

#include "tests/sim/apps/world.h"

/* --- network.c: reachability, membership and calls --- */

bool node_is_awake(const struct world *w, int node);
/* `to` may be ETCD, which needs a majority of the peers. */
bool node_reaches(const struct world *w, int from, int to);
bool node_sees(const struct world *w, int node, int other);
/* By the node's own membership. NOBODY: it sees no peer. */
int node_coordinator(const struct world *w, int node);
void membership_begin(struct world *w, int node);
void membership_tick(struct world *w, int node);
void call_send(struct world *w, struct call *call);
/* Moves a call on. Returns true once, when it reaches the callee, who then uses call_reply. */
bool call_advance(struct world *w, struct call *call, int from, int to);
void call_reply(struct world *w, struct call *call);
bool call_is_open(const struct call *call);

/* --- builds.c: releases, and the hosts that store them --- */

struct build *build_create(struct world *w, int app, uint64_t generation, uint32_t number);
/* Gives the build the processes and settings of `like`, or random ones if that is NULL. */
void build_shape(struct world *w, struct build *b, const struct build *like);
struct build *build_of(const struct world *w, const char *digest);
int process_of(const char *digest);
struct stock *stock_of(struct world *w, int host, const struct build *b);
bool build_is_available(const struct world *w, const struct build *b, int host);
bool build_is_leased(const struct build *b, int process);
/* Whether the cluster replaces the process's replicas when their host is gone. */
bool build_heals(const struct world *w, const struct build *b, int process);

/* --- records.c: the records of a node, its disk, and anti-entropy --- */

const struct version *version_create(struct world *w, const Fly__V1__App *app,
                                     const struct decision *decision);
bool version_equals(const struct version *a, const struct version *b);
void version_trace(const struct world *w, const char *what, int node, const struct version *v);
/* Begins a draft from a version, which may be NULL. There is one draft for all callers. */
struct app_draft *version_draft(const struct world *w, int app, const struct version *v);
void records_receive(struct world *w, int node, int app, const struct version *incoming);
bool records_are_durable(const struct world *w, int node, int app);
/* The node has begun to lead a slice, and must not act until it has pulled. */
void records_resync(struct world *w, int node);
void records_tick(struct world *w, int node);

/* --- volumes.c: the data of volumes, and the agent's part in their snapshots --- */

void volume_note_start(struct world *w, const struct sim_vm *vm);
void volume_note_power_cut(struct world *w, int host);
/* The agent's answer to the order. */
Fly__V1__AppSnapshotReport volume_order(struct world *w, int host, int app,
                                        const struct app_order *order);
void check_snapshot_precedes(struct world *w, int host, const struct version *record,
                             const struct deed *deed);
/* `made` has ended the rollout of `base`. */
void check_data(struct world *w, int app, const Fly__V1__App *base, const Fly__V1__App *made);

/* --- machines.c: who leads a slice, and what agents and programs do --- */

struct sim_vm *vm_create(struct world *w, int host, struct build *b, int process,
                         const char *labels);
void vm_want(struct sim_vm *vm, bool run);
bool vm_is_alive(const struct sim_vm *vm);
bool vm_migrates(const struct sim_vm *vm);
bool vm_is_healthy(const struct world *w, const struct sim_vm *vm);
void vm_crash(struct world *w, struct sim_vm *vm);
uint32_t machine_free_cores(const struct world *w, int host);
void machine_cut_power(struct world *w, int host);
void machine_tick(struct world *w, int host);

/* --- reports.c: what nodes report, and the view that results --- */

struct view {
    struct app_view v;
    struct app_host hosts[NODES_MAX];
    Fly__V1__AppReplica *replicas[NODES_MAX * HOST_VMS_MAX];
};

struct step {
    struct app_actions actions;
    struct answer seen;
    struct sim_vm *vms[HOST_VMS_MAX]; /* of seen.replicas */
};

/* Runs app_host_step for a slice that the node leads. The result lasts until the next call. */
const struct step *report_step(struct world *w, int node, int host, int app);
void report_fill(struct world *w, int node, int app, struct answer *out);
/* `answers` has NULL for the nodes that did not answer. */
void view_fill(struct world *w, int node, struct answer *const *answers, struct view *out);
/* Asks all nodes at one instant. The view lasts until the next call. */
const struct view *view_now(struct world *w, int node, int app);

/* --- check_decision.c, check_running.c, check_end.c --- */

/* Checks the draft, which the core made from `base`, and returns it as a version. */
const struct version *check_decision(struct world *w, int node, int app, const struct version *base,
                                     const Fly__V1__App *made, const struct user *user,
                                     const struct app_view *v);
void check_deed(struct world *w, int node, int host, int app, const struct deed *deed);
void check_programs(struct world *w);
void check_room(struct world *w, const Fly__V1__App *base, const Fly__V1__App *made,
                const struct intent *intent);
void check_room_refusal(struct world *w, const Fly__V1__App *app, const struct user *u,
                        const struct app_refusal *refusal);
void check_status(struct world *w, int node, int app);
/* The faults have stayed as they are for a while. */
void check_healing(struct world *w, int app);
/* All faults have ended long ago. */
void check_end(struct world *w, int app);

/* --- hosts.c, coordinator.c: the shell of a node --- */

void hosts_tick(struct world *w, int node);
void coordinator_tick(struct world *w, int node);
/* False: the node is not the coordinator, or is busy with the app. */
bool coordinator_accept(struct world *w, int node, struct user *user);

/* --- users.c, faults.c --- */

void users_start_legacy_app(struct world *w, int app);
/* Unless `active`, the user only finishes a request. */
void user_tick(struct world *w, struct user *user, bool active);
void node_start(struct world *w, int node);
void faults_tick(struct world *w);
/* Stopped nodes stay stopped and partitions stay, but nothing else is wrong from now on. */
void faults_freeze(struct world *w);
void faults_end(struct world *w);

#endif
