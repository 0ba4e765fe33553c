/*
 * member - this node's member of the etcd that nodes run themselves: its process, which ends with
 * the node, its folder, and sockets through which it reaches the others.
 *
 *   STATE/etcd/seat        which seat, and the members as they were when it was given
 *              NAME/       data, which stays until the next seat, or longer (superseded.h)
 *              NAME:1      where it listens for other members; client-NAME:1 for nodes
 *              OTHER:1     one for each other member, where this node listens for it
 *              learner     exists until the member is known to have a vote
 *              log, log.1  what it says
 *
 * Shell; the loop's thread.
 */
#ifndef FLY_NODE_CLUSTER_MANAGED_ETCD_MEMBER_H
#define FLY_NODE_CLUSTER_MANAGED_ETCD_MEMBER_H

#include <uv.h>

#include "node/cluster/managed_etcd/member_copy.h"
#include "node/cluster/managed_etcd/wires.h"
#include "node/statedir/folder.h"
#include "proto/base/status.h"

struct member;

/* Why a member needs another election timeout. */
enum member_cause { MEMBER_FOR_DISKS, MEMBER_FOR_DISTANCE };

struct member_config {
    uv_loop_t *loop;
    const char *state;
    struct node_id node;
    /* The member here wants to speak to another one: takes the socket over. */
    void (*wanted)(void *user, const struct node_id *node, uint32_t seat, int fd);
    /* A socket to the client port of a member of the store in use; -1: none. `attempt` counts up.
     */
    int (*dial)(void *user, unsigned attempt);
    /* A job of member_prepare_copy or member_restore has ended. */
    void (*copied)(void *user);
    void *user;
};

/* Starts its process if the folder says that it has a seat. */
enum fly_status member_create(struct member **out, const struct member_config *config,
                              struct fly_error *error);
/* closed() follows from the loop. */
void member_close(struct member *m, void (*closed)(void *user), void *user);

/* 0: none. */
uint32_t member_seat(const struct member *m);
/* Its process ends each time it is started (damaged data, a full disk), or a signal stopped it. */
bool member_fails(const struct member *m);
/* The cluster has refused its etcd's version. This stays true through later seats, until a
 * process has run for a while. */
bool member_is_too_old(const struct member *m);
/* Its etcd is too new for the cluster, and was not started. This stays true likewise. */
bool member_is_too_new(const struct member *m);
/* That was found so recently that another seat would be of no use. */
bool member_is_unfit(const struct member *m);
/* Often: follows the cluster's version, and deletes a copy that no rescue has used. */
void member_turn(struct member *m);
/* Its data is that of a member which has not been seen with a vote. */
bool member_is_learner(const struct member *m);
void member_note_vote(struct member *m);
/* This node founds the etcd, or did so ever: only once. */
bool member_founded(const struct member *m);
/* Begins anew with this seat; `members`: roster_text. `founds`: it is the only one. 0: its data
 * goes, and no process runs. */
enum fly_status member_sit(struct member *m, uint32_t seat, const char *members, bool founds,
                           struct fly_error *error);
/* etcd has removed the member of a node that stops. Its data stays, for a rescue. */
enum fly_status member_retire(struct member *m, struct fly_error *error);
/* Another store has replaced the one of its data, which no later seat deletes. */
enum fly_status member_supersede(struct member *m, struct fly_error *error);
/* The seat that it has, or else the latest whose data is still there; 0: neither. */
uint32_t member_last_seat(const struct member *m);
/* The result of the last job on the copy; NULL: one is running, and no other may begin. */
const struct copy_report *member_copy_report(const struct member *m);
/* A job: copies the data of member_last_seat, and finds its revision. */
void member_prepare_copy(struct member *m);
/* A job: makes that copy the data of this seat, of a new era. */
void member_restore(struct member *m, uint32_t seat);
/* After that job: the member takes the seat, and goes on alone. */
enum fly_status member_rescue(struct member *m, uint32_t seat, struct fly_error *error);
/* Its etcd answers: from now on a start without data founds none. */
enum fly_status member_settled(struct member *m, struct fly_error *error);
/* The descriptor of STATE/etcd; borrowed. */
int member_dir(const struct member *m);
const struct folder *member_folder(const struct member *m);
/* Finds out anew how slow the disk is, in some seconds. */
void member_measure(struct member *m);
/* What was found last; 0: it is quick. */
uint32_t member_sync_ms(const struct member *m);
/* How long its process waits for a leader, from its next start on. True: the one that runs waits
 * otherwise, or leads only since it was the first, and is to member_restart. */
bool member_wait(struct member *m, uint32_t election_ms);
/* If it leads, it hands that over first. */
void member_restart(struct member *m, enum member_cause cause);
uint32_t member_running_election_ms(const struct member *m);
/* Ends its process until the node starts again, and keeps its data. True: it still runs. */
bool member_stop(struct member *m);
/* Whoever has a seat is reached through this node. */
void member_know(struct member *m, const struct node_id *node, uint32_t seat);
/* A connected socket; -1: it does not listen. */
int member_reach(const struct member *m, uint32_t seat, enum wire_for who);

#endif
