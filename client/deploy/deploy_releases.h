/*
 * deploy_releases - the releases of an app that its hosts store, and their workloads. They let a
 * command change an app without its source.
 */
#ifndef FLY_CLIENT_DEPLOY_RELEASES_H
#define FLY_CLIENT_DEPLOY_RELEASES_H

#include <sodium.h>

#include "client/cli/command.h"
#include "client/workload/launch_options.h"
#include "client/workload/vm_size.h"
#include "fly/v1/apps.pb-c.h"
#include "proto/model/git_source.h"
#include "proto/model/workload.h"

enum {
    DEPLOY_RELEASES_MAX = 100,
    DEPLOY_STORED_MAX = 2048,
    DEPLOY_PROCESSES_MAX = 128,
    DEPLOY_PROCESS_NAME_SIZE = WORKLOAD_PROCESS_MAX + 1,
};

/* One process of a release. */
struct deploy_release {
    uint32_t number;
    char digest[WORKLOAD_DIGEST_MAX + 1];
    char process[DEPLOY_PROCESS_NAME_SIZE]; /* "": the main process */
    char source[WORKLOAD_SOURCE_MAX + 1];   /* for people */
    char region[WORKLOAD_SOURCE_MAX + 1];   /* as it was requested */
    char address[WORKLOAD_ADDRESS_MAX + 1]; /* of its git repository, if that is public */
    char branch[WORKLOAD_SOURCE_MAX + 1];
    char commit[GIT_COMMIT_SIZE]; /* only of a release that is being made from its source */
    uint8_t made_of[FLY_WORKLOAD_SIZE];
    int64_t time_ms;
    uint32_t cores; /* of each replica */
    uint64_t memory_bytes;
    struct reservation reserved; /* see vm_size.h */
    uint32_t vms;                /* that run it */
};

struct deploy_releases {
    struct deploy_release list[DEPLOY_RELEASES_MAX]; /* main processes, the newest first */
    size_t count;
    struct deploy_release others[DEPLOY_STORED_MAX]; /* the other processes, in the same order */
    size_t other_count;
    char missing[FLY_NAME_SIZE]; /* a host that did not answer; "": none */
};

/* Lists them, without those that `record` (which may be NULL) shows to have failed or never begun.
 * The exit code; a failure was shown. */
int deploy_releases_find(struct deploy_releases *out, struct command *command, const char *owner,
                         const char *app, const Fly__V1__App *record);
/* A host may still have a release that failed, or that a client staged and never deployed. */
bool deploy_release_is_valid(const Fly__V1__App *record, const Fly__V1__Release *of);
/* NULL: there is none of this number. */
const struct deploy_release *deploy_releases_at(const struct deploy_releases *of, uint32_t number);
/* Whether `other` was deployed together with the main process `release`. */
bool deploy_release_has(const struct deploy_release *release, const struct deploy_release *other);
/* Writes the part of `made_of` that identifies the code: the directory and the image. */
void deploy_release_mark_code(uint8_t made_of[static FLY_WORKLOAD_SIZE],
                              const Fly__V1__Workload *w);
/* Adds data to `made_of`, so that a change of the data makes a new release. */
void deploy_release_mix(struct deploy_release *release, const void *data, size_t size);
/* A list of the processes that were read from one app, so that none is fetched twice. */
struct deploy_fetched;
/* Fills an empty `program` with a stored process and its variables. The exit code; EXIT_TRY_AGAIN:
 * a host that may have it does not answer. */
int deploy_release_read(struct program *program, struct command *command, const char *owner,
                        const char *app, uint32_t number, const char *digest,
                        struct deploy_fetched **fetched);
/* What a host seals the variables of a stored process for. */
struct deploy_keys {
    uint8_t own[crypto_box_PUBLICKEYBYTES];
    uint8_t secret[crypto_box_SECRETKEYBYTES];
};
/* Fills an empty `program` from a host's answer. False: the answer is damaged. */
bool deploy_release_open(struct program *program, const struct deploy_keys *keys,
                         ProtobufCBinaryData workload, ProtobufCBinaryData env);
struct deploy_release deploy_release_describe(const Fly__V1__Release *of);
/* Asks the hosts to drop one stored process. Failures are ignored. */
void deploy_releases_drop(struct command *command, const char *owner, const char *app,
                          uint32_t number, const char *digest);

#endif
