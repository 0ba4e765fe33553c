/*
 * deploy_releases - releases of an app that its hosts keep: which there are, and all that one of
 * them runs with. So an app is changed without its files.
 */
#ifndef FLY_CLIENT_DEPLOY_RELEASES_H
#define FLY_CLIENT_DEPLOY_RELEASES_H

#include "client/cli/command.h"
#include "client/deploy/deploy_copies.h"
#include "client/spec/launch_options.h"
#include "proto/model/workload.h"

enum { DEPLOY_RELEASES_MAX = 100 };

struct deploy_release {
    uint32_t number;
    char digest[WORKLOAD_DIGEST_MAX + 1];
    char source[WORKLOAD_SOURCE_MAX + 1]; /* for people */
    char region[WORKLOAD_SOURCE_MAX + 1]; /* as it was wished */
    char arch[FLY_ARCH_SIZE];
    char address[WORKLOAD_ADDRESS_MAX + 1]; /* of its git repository, if everybody may read that */
    char branch[WORKLOAD_SOURCE_MAX + 1];
    uint8_t made_of[FLY_WORKLOAD_SIZE];
    int64_t time_ms;
    uint32_t cores; /* of each copy */
    uint64_t memory_bytes;
    uint32_t vms;   /* that run it */
    uint32_t hosts; /* that have it */
};

struct deploy_releases {
    struct deploy_release list[DEPLOY_RELEASES_MAX]; /* the newest first */
    size_t count;
    char missing[FLY_NAME_SIZE]; /* a host that did not answer; "": none */
};

/* All of an app. EXIT_DONE, or what the command ends with; a failure was shown. */
int deploy_releases_find(struct deploy_releases *out, struct command *command, const char *app);
/* NULL: there is none of this number. */
const struct deploy_release *deploy_releases_at(const struct deploy_releases *of, uint32_t number);
/* Writes the part of `made_of` that identifies the code: the directory and the image. */
void deploy_release_mark_code(uint8_t made_of[static FLY_WORKLOAD_SIZE],
                              const Fly__V1__Workload *w);
/* Adds a text to `made_of`, so that a change of the text makes a new release. */
void deploy_release_mix(struct deploy_release *release, const char *text);
enum deploy_read {
    DEPLOY_READ_ALL,
    DEPLOY_READ_SECRETS, /* `program` stays what it is, and gets them */
    DEPLOY_READ_REST,
};
/* Makes `program` what the release runs, with its variables. The same exit codes; EXIT_TRY_AGAIN: a
 * host that may have it does not answer. */
int deploy_release_read(struct program *program, struct command *command, const char *app,
                        uint32_t number, enum deploy_read what);
/* Hosts need not keep those before `below`, 0: any; or, if that is not 0, `number` alone. Those
 * that do not hear it apply proto/model/retention.h to their own releases. */
void deploy_releases_drop(struct command *command, const struct deploy_copies *app, uint32_t below,
                          uint32_t number);

#endif
