/*
 * edge_worker - how a node starts `flyrpc` on a user's behalf (client/worker/worker.h). Pure.
 *
 * The only argument is WORKER_ORDER_OPTION. The job may contain secrets, so it is in a file. stdin
 * is a pipe. After a byte on it, the command gets SIGINT, which cancels a rollout. If it only
 * closes, the node is gone and the command gets SIGTERM.
 */
#ifndef FLY_MODEL_EDGE_WORKER_H
#define FLY_MODEL_EDGE_WORKER_H

#include "proto/auth/token_claims.h"

/* Where the command finds the unpacked archive. */
#define EDGE_WORKER_SOURCE "../source"
/* The node passes on these environment variables, and the sandbox can read what they name. */
#define EDGE_WORKER_TRUST_VARIABLES "SSL_CERT_FILE", "SSL_CERT_DIR", "GIT_SSL_CAINFO"

enum {
    EDGE_WORKER_CA_FD = 3,            /* the cluster's CA certificate */
    EDGE_WORKER_ARGUMENTS_FD = 4,     /* the job */
    EDGE_WORKER_ARCHIVE_FD = 5,       /* empty: there is no archive, or it receives a download */
    EDGE_WORKER_ARGUMENTS_MAX = 2048, /* variables, volumes, words of a command, and options */
    EDGE_WORKER_ARGUMENT_BYTES_MAX = 640 << 10,
    EDGE_WORKER_LANDLOCK_MIN = 2,  /* older versions forbid moving files between directories */
    EDGE_WORKER_OMITTED_MAX = 256, /* ImageFetch.omitted */
    /* What a deploy from a git URL needs, because a VM clones the repository. */
    EDGE_WORKER_GIT_SCOPES = TOKEN_SCOPE_LAUNCH | TOKEN_SCOPE_RUN | TOKEN_SCOPE_READ |
                             TOKEN_SCOPE_DESTROY | TOKEN_SCOPE_EXEC,
};

#endif
