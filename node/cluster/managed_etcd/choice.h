/*
 * choice - this node's copy of the latest `flyrpc store local` or `flyrpc store together`.
 *
 *   STATE/etcd/choice   its number, as in council.h
 *              home     left by earlier releases: slices are to be local, whatever `choice` says
 *
 * Shell; the loop's thread.
 */
#ifndef FLY_NODE_CLUSTER_MANAGED_ETCD_CHOICE_H
#define FLY_NODE_CLUSTER_MANAGED_ETCD_CHOICE_H

#include <stdint.h>

#include "node/statedir/folder.h"

/* 0: no admin has chosen. */
uint16_t choice_read(const struct folder *etcd);
enum fly_status choice_write(const struct folder *etcd, uint16_t choice, struct fly_error *error);

#endif
