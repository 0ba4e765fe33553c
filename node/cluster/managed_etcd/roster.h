/*
 * roster - the members of the nodes' own etcd, and what changes them: its Cluster service.
 *
 * Each listens for the others on a socket that is called like it, in its node's folder; each node
 * has sockets with the names of all others there, and carries their bytes (wires.h). Pure.
 */
#ifndef FLY_NODE_CLUSTER_MANAGED_ETCD_ROSTER_H
#define FLY_NODE_CLUSTER_MANAGED_ETCD_ROSTER_H

#include "node/cluster/managed_etcd/council.h"
#include "node/cluster/managed_etcd/council_name.h"
#include "proto/base/bytes.h"

#define ROSTER_LIST "/etcdserverpb.Cluster/MemberList"
#define ROSTER_ADD "/etcdserverpb.Cluster/MemberAdd"
#define ROSTER_REMOVE "/etcdserverpb.Cluster/MemberRemove"
#define ROSTER_PROMOTE "/etcdserverpb.Cluster/MemberPromote"

enum { ROSTER_URL_SIZE = COUNCIL_NAME_SIZE + 16, ROSTER_TEXT_SIZE = 512 };

/* Requests, from malloc. */
struct fly_bytes roster_add(const struct node_id *node, uint32_t seat);
struct fly_bytes roster_change(uint64_t member);

/* The members of an answer to LIST; false: they are not ours, or too many. */
bool roster_read(struct fly_bytes reply, struct council_member out[static COUNCIL_SEATS_MAX + 1],
                 size_t *count);

/* "unix://NAME:1" */
void roster_url(const struct node_id *node, uint32_t seat, char out[static ROSTER_URL_SIZE]);
/* "NAME=URL,NAME=URL": what a new member is told of the others and itself. Ids are whole in neither
 * text: a name has the first half. */
void roster_text(const struct council_member *members, size_t count,
                 char out[static ROSTER_TEXT_SIZE]);

#endif
