/*
 * deploy_target - the app that a command changes: its record and stored releases, and the release
 * that the command wants it to run.
 */
#ifndef FLY_CLIENT_DEPLOY_TARGET_H
#define FLY_CLIENT_DEPLOY_TARGET_H

#include "client/apps/app_calls.h"
#include "client/apps/app_service.h"
#include "client/apps/trash/merges.h"
#include "client/deploy/deploy_calls.h"
#include "client/deploy/deploy_releases.h"
#include "client/deploy/kept/image_volumes.h"
#include "client/deploy/kept/service_secrets.h"
#include "proto/model/first_answer.h"
#include "proto/model/summary/summary.h"

enum {
    DEPLOY_START_MS = 60000, /* until a replica must be healthy, without --timeout */
    DEPLOY_DIGEST_SIZE = 17,
    DEPLOY_REFUSALS_MAX = 64,
};

/* A service's environment variable that stands for its folder in its digest. The folder may also
 * have data that only seeds a new volume, and whose absence must not restart the service. */
#define DEPLOY_FILES_VARIABLE SUMMARY_FILES_VARIABLE

struct deploy_process {
    char name[DEPLOY_PROCESS_NAME_SIZE];
    uint32_t count;
    uint32_t cores;
    uint64_t memory_bytes;
    struct reservation reserved; /* see vm_size.h */
    struct program *program;     /* NULL: it was not read, and only the count may change */
    struct program *files;       /* has its directory, image and architecture; may be `program` */
    char digest[DEPLOY_DIGEST_SIZE];
    uint32_t slice;    /* of the host that has its volumes; 0: none exists yet */
    bool volumes_held; /* a replica has one of them mounted */
    bool rests;        /* a completed service that does not run again unless it has changed */
    bool from_compose; /* it was read from a Compose file just now, so `one_off` is valid */
    bool one_off;      /* as in AppProcess */
    uint32_t refused_by[DEPLOY_REFUSALS_MAX]; /* slices whose hosts deny it the access it needs */
    size_t refusal_count;
    char **external; /* the volumes that its Compose file marks so; NULL: it is a stored process */
    size_t external_count;
    struct image_paths *image_paths; /* as in AppProcess; deploy_volumes_fit sets these two */
    struct image_paths *detached_paths;
    const char *takes_files_of; /* the running replica whose files its new volumes await; or NULL */
    const struct untracked
        *untracked; /* of its project; NULL: that was not read, or is not in git */
    const Fly__V1__AppProcess *destroyed; /* what it was, if it returns from the trash */
};

enum deploy_network { DEPLOY_NETWORK_KEEP, DEPLOY_NETWORK_ROUTED, DEPLOY_NETWORK_RELAYED };

#define DEPLOY_CREATE_HINT "for a new app, first run `flyrpc apps create NAME`"

struct deploy_target {
    struct command *command;
    const char *name;
    const char *service;    /* the only process that the command is for; NULL: all */
    bool recreates;         /* unchanged services restart too */
    int64_t since_ms;       /* when the command began */
    bool detaches;          /* the command returns once the cluster has accepted the change */
    bool allow_single_host; /* waives the rule that two hosts store changed secrets */
    bool allow_downtime;    /* see AppRollout */
    bool skips_snapshot;    /* before a new image */
    bool only_new;          /* the command refuses an app that exists */
    bool hides_result;      /* a success prints nothing on stdout */
    bool stays_stopped;     /* the change starts no stopped app or service */
    bool begins_stopped;    /* a first release does not start */
    bool needs_no_release;  /* the command concerns only variables, secrets and links */
    bool may_create;        /* with that, an unknown name is no typing error */

    enum deploy_network network; /* --network */
    const char *beside;          /* as in deploy_request */

    /* What the app is now. deploy_target_read fills these. */
    struct app_view view;
    const Fly__V1__AppRelease *live; /* NULL: the record has no live release */
    char owner[TOKEN_SUBJECT_SIZE];
    char namesake[VMID_TEXT_SIZE];     /* the owner's VM with the name of a new app; "": none */
    char unlisted_host[FLY_NAME_SIZE]; /* its volumes were unknown when names were chosen */
    struct deploy_releases releases;
    struct deploy_fetched *fetched;
    uint64_t fetched_revision;            /* of the record; another revision empties `fetched` */
    const struct deploy_release *current; /* the release to replace; NULL: no host stores one */
    struct program *previous;             /* its main process, or the preset, or empty */
    bool has_preset;                      /* `previous` is the preset */
    bool edits_preset;                    /* the only wanted process is the next preset */

    /* What the app should be. */
    struct deploy_process processes[DEPLOY_PROCESSES_MAX]; /* the first is the main process */
    size_t process_count;
    struct deploy_process release_command; /* without a program: there is none */
    struct deploy_release of;              /* its source, region and `made_of` */
    Fly__V1__AppFailover failover;
    uint32_t failover_s;
    /* Turned on after the deploy, unless the app has it; NULL: it stays as it is. */
    const Fly__V1__AppProtection *protection;
    Fly__V1__AppPublic public_ports;
    bool asks_private;           /* --private, which is known even if no process could be built */
    char what[64];               /* for the history: "secrets changed" */
    Fly__V1__AppPurpose purpose; /* this and the next two are as in AppRollout */
    uint32_t rollback_release;
    char rollback_service[FLY_NAME_SIZE];
    bool record_changes;  /* the kept options need a release, even if no service changes */
    bool edits_additions; /* the command has recorded them itself (rollout/additions.h) */
    bool replaces_commit; /* a forced push needs a release, which later pushes are compared with */
    bool secrets_change;  /* two hosts must store the release before it starts */
    bool installs;        /* each replica installs packages, and needs more time to start */
    uint64_t *restores;   /* as in AppRollout */
    size_t restore_count;
    /* Completes the files of a new release, and returns the exit code. May be NULL. */
    int (*build)(void *user);
    void *user;
    /* May refuse the complete release, and returns the exit code. May be NULL. */
    int (*approve)(const struct deploy_target *t, void *approver);
    void *approver;
    /* Not 0: the main process may be a worker. If it runs so long without opening its port, the
     * rollout sets `is_worker` and shows no failure. */
    int64_t worker_after_ms;
    bool is_worker;
    enum first_answer first_answer; /* applies if the app has no live release */
    bool builds_nothing;            /* the uploaded files run as they are */
    json_t *private_files;          /* see front_page_add_source; may be NULL */

    /* Summaries, as in client/lib/output/shape_summary.h. Each may be NULL. */
    json_t *ignored; /* entries that the command mentions itself, such as edits without effect */
    json_t *summary; /* of the change that the cluster was given */
    json_t *merges;  /* from merges_before, until the rollout's files are reported */
    size_t sent_entries; /* of `summary`, when the rollout began */
    json_t *result;      /* further members of the JSON result; may be NULL */
};

#define DEPLOY_SINGLE_HOST_OPTION(key)                                                             \
    {                                                                                              \
        "allow-single-host", key, NULL, 0, "Change secrets even if no second host can store them", \
            0                                                                                      \
    }
#define DEPLOY_DOWNTIME_OPTION(key)                                                                \
    {                                                                                              \
        "allow-downtime", key, NULL, 0,                                                            \
            "On a full cluster, stop the last old replica before a new one starts", 0              \
    }
#define DEPLOY_SKIP_SNAPSHOT_OPTION(key)                                                           \
    {                                                                                              \
        "skip-snapshot", key, NULL, 0, "Start a new image without a snapshot of its volumes", 0    \
    }
#define DEPLOY_DETACH_OPTION(key)                                                                  \
    {                                                                                              \
        "detach", key, NULL, 0, "Return as soon as the cluster has accepted the change", 0         \
    }

enum deploy_purpose {
    DEPLOY_TO_READ,
    DEPLOY_TO_CHANGE, /* waits for a rollout in progress */
};

/* Functions that return an int return an exit code, and have shown any failure. */

void deploy_target_init(struct deploy_target *t, struct command *command, const char *name);
/* The same for the first argument, APP or APP/SERVICE. `process` is --process, or NULL. */
void deploy_target_init_word(struct deploy_target *t, struct command *command, const char *process);
/* Whether the command is for this process. */
bool deploy_target_includes(const struct deploy_target *t, const struct deploy_process *process);
/* The process that the command is for, or the main one. Call deploy_target_require first. */
struct deploy_process *deploy_target_chosen(struct deploy_target *t);
/* Reads the record and the list of stored releases. Makes the live release the wanted one, without
 * its programs. */
int deploy_target_read(struct deploy_target *t, enum deploy_purpose purpose);
/* Reads `previous`. */
int deploy_target_read_previous(struct deploy_target *t);
/* Whether `previous` has variables and links for the next release. */
bool deploy_target_inherits(const struct deploy_target *t);
/* Whether the name is not the caller's to deploy; `why` then says whose it is. */
bool deploy_target_name_taken(const struct deploy_target *t, char why[static RPC_TEXT_SIZE]);
/* Refuses an app that does not exist, that the caller may not change, or that lacks `service`. */
int deploy_target_require(const struct deploy_target *t);
/* Reads `previous`, and the program of each process. */
int deploy_target_load(struct deploy_target *t);
/* Reads one stored process into process->program. */
int deploy_target_load_process(struct deploy_target *t, struct deploy_process *process,
                               uint32_t number, const char *digest);
/* The same for a process of the live release. */
int deploy_target_load_live(struct deploy_target *t, struct deploy_process *process,
                            const Fly__V1__AppProcess *live);
/* The workload of a live process. NULL: there is none, or it cannot be read. */
const Fly__V1__Workload *deploy_target_find_workload(struct deploy_target *t, const char *name);
/* Reads who has which secrets, after deploy_target_read_previous. `live` receives the main process,
 * or all services of a project in the record's order. After a failure, `secrets` is empty. */
int deploy_target_read_secrets(struct deploy_target *t, struct service_secrets *secrets,
                               struct secrets_process live[static DEPLOY_PROCESSES_MAX]);
/* A process of the live release; NULL: it has none of this name. */
const Fly__V1__AppProcess *deploy_target_live(const struct deploy_target *t, const char *name);
/* Whether the app is public after the change. */
bool deploy_target_is_public(const struct deploy_target *t);
/* Whether the user changes a live app as its collaborator. */
bool deploy_target_is_shared(const struct deploy_target *t);

/* The wanted release, for merges.h. */
struct merges_target deploy_target_merges(const struct deploy_target *t);
/* Notes an edit that has no effect on the main process. */
void deploy_target_ignore(struct deploy_target *t, const char *kind, const char *name,
                          const char *text);
/* These two return summaries, which the caller owns. The first is that of a DEPLOY request. */
json_t *deploy_target_summarise(struct deploy_target *t, const Fly__V1__ChangeAppRequest *request);
/* Completes the process with this index from its live version (client/deploy/kept/outline.h). */
typedef void deploy_outline(void *user, size_t index, struct summary_process *planned,
                            const struct summary_process *live, json_t *limits);
json_t *deploy_target_summarise_plan(struct deploy_target *t, deploy_outline *outline, void *user);

#endif
