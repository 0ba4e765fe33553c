/*
 * wire - the pkt-lines of a git push that surround its pack: the advertisement, the commands, and
 * the report (gitprotocol-pack(5), gitprotocol-http(5)). Only `git receive-pack` reads the pack.
 */
#ifndef FLY_DASH_API_GIT_WIRE_H
#define FLY_DASH_API_GIT_WIRE_H

#include <stdbool.h>
#include <stdio.h>

#include "proto/base/bytes.h"

enum { GIT_COMMANDS_MAX = 128 << 10 }; /* bytes */

enum git_parse { GIT_PARSE_MORE, GIT_PARSE_DONE, GIT_PARSE_INVALID };

struct git_commands {
    size_t size;    /* of all lines, including the flush */
    uint32_t count; /* of refs; 0: git only probes the server */
    uint32_t tags;
    bool sideband;       /* the client shows messages */
    const char *branch;  /* the one to deploy; NULL: see `refusal` */
    const char *refusal; /* why the push deploys nothing */
};

/* Reads the beginning of a request's body. The texts in `out` are static. A client that does not
 * ask for a report is invalid, because it would take a failed deploy for a success. */
enum git_parse git_commands_read(struct fly_bytes body, struct git_commands *out);

/* The refs of a repository without commits. */
void git_put_advertisement(FILE *out);
/* One line for the user, which git shows after "remote: ". */
__attribute__((format(printf, 2, 3))) void git_put_message(FILE *out, const char *format, ...);
/* Data that git ignores. Needs `sideband`, like a message. */
void git_put_keepalive(FILE *out);
/* Ends the response with the outcome of each ref in `body`, which git_commands_read has accepted.
 * `failure` NULL: the push has succeeded. */
void git_put_report(FILE *out, struct fly_bytes body, bool sideband, const char *failure);

#endif
