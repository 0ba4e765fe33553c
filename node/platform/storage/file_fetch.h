/*
 * file_fetch - copies a directory or an image layer from another host to this one. The agent checks
 * the digest. Concurrent requests for the same file share one transfer. The loop's thread only.
 */
#ifndef FLY_NODE_STORAGE_FILE_FETCH_H
#define FLY_NODE_STORAGE_FILE_FETCH_H

#include "proto/base/status.h"
#include "proto/model/placement.h"

struct front;

struct file_key {
    struct fly_workload digest;
    uint64_t layer_size; /* 0: the file is a directory, and the other fields apply */
    char owner[FLY_SUBJECT_SIZE];
    char app[FLY_NAME_SIZE];         /* one of whose releases uses the directory */
    char uploader[FLY_SUBJECT_SIZE]; /* counts as its uploader on this host */
};

/* NOT_FOUND: no other host has the file. UNAVAILABLE: no host that answers has it. */
typedef void file_fetched(void *user, const struct fly_error *error);

/* Calls `done` once, after this function has returned. This node must have an agent. */
void file_fetch(struct front *f, const struct file_key *key, file_fetched *done, void *user);

#endif
