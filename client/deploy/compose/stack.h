/*
 * stack - a Compose project on its way to an app release, in which each service is a process.
 *
 * stack_translate (translate.h) fills the services and the findings. The texts and messages that it
 * makes last until the process ends.
 */
#ifndef FLY_CLIENT_DEPLOY_COMPOSE_STACK_H
#define FLY_CLIENT_DEPLOY_COMPOSE_STACK_H

#include "client/cli/note_folds.h"
#include "client/deploy/deploy_target.h"
#include "client/deploy/kept/record.h"
#include "client/source/compose/compose.h"

/* Local files that travel with a service. */
struct stack_source {
    struct dir_part part;
    const char *origin; /* "compose.yaml:12: services.web.volumes" */
    const char *shown;  /* "./data" */
    const char *volume; /* the volume that it seeds; NULL: it is mounted read-only */
    bool is_secret;     /* a Compose secret, or a config without a file, which a secret may fill */
    bool is_mount;      /* from `volumes`, so `shown` is its path */
    bool is_file;       /* its volume holds a single file */
    bool is_deleted;    /* it is inside the project's directory, and certainly does not exist */
    bool follows;       /* each deploy uploads it; sources_pack sets this */
};

struct stack_service {
    struct stack *stack;
    const char *name;
    json_t *config;
    const struct image *image; /* NULL: it has not been read */
    json_t *withheld;          /* from its build, as in struct context; may be NULL */
    json_t *builder;           /* for --plan (builder_describe); NULL: the service is not built */

    struct deploy_process process; /* a count or size that the file does not state is a default */
    bool states_count;
    bool states_memory;
    bool has_host_limit; /* its memory limit is only a host's size */
    json_t *mounts;      /* array, as mount_list.h describes it */
    struct stack_source *sources;
    size_t source_count;
    uint8_t
        files_digest[DIR_DIGEST_SIZE]; /* of its sources, without what only a first copy needs */
};

struct stack {
    /* The caller sets these. */
    struct compose_project project;
    const char *app;
    const char *directory;  /* of the project, as a real path */
    const char *root;       /* no file outside this real path is read; NULL: any file may be */
    bool is_clone;          /* `root` has the files of a commit */
    bool isolated;          /* a stranger wrote the project */
    bool may_publish_https; /* the edges leave TCP port 443 to apps */
    bool seals;             /* a deploy stores secrets and configs encrypted */
    json_t *volumes;        /* object: the owner's volumes, true if the app mounts one; or NULL */
    const struct deploy_target *target; /* is set with `volumes` */
    json_t *secret_names;  /* object: its keys are the secrets of any service; may be NULL */
    json_t *private_files; /* see struct redeploy; may be NULL */
    json_t *originals;     /* from isolation_originals; NULL: the app is no copy */
    bool any_secret;       /* see compose_request */
    int64_t last_event_ms; /* of the app, such as a failed deploy; 0: it has none */
    char web_service[64];  /* that has the address in the live release; "": none */
    uint32_t web_port;
    json_t *kept_options;         /* of each service, by its name; may be NULL */
    struct record_change request; /* the request's options; all zero: it has none */

    struct stack_service *services; /* the first one gets the app's address */
    size_t count;
    json_t *options;               /* `kept_options` as the request changes them */
    struct stack_secrets *secrets; /* see secrets.h */
    bool wants_https;              /* a service publishes TCP port 443 */
    /* Arrays of sentences that begin with "FILE:LINE: KEY: ". */
    json_t *unsupported; /* prevents the deploy */
    json_t *missing;     /* local files whose absence prevents the deploy, but not the plan */
    json_t *notes;       /* has no effect, or another effect than under Docker */
    json_t *host_access; /* needs a host's permission */
    json_t *folds;       /* of the notes that need no action */
    json_t *ignored;     /* a summary (shape_summary.h) of the notes about edits without effect */
};

/* The path of a key in the project. */
enum { STACK_DEPTH_MAX = 8 };
struct stack_key {
    const struct stack *stack;
    const char *path[STACK_DEPTH_MAX];
};
#define STACK_KEY(stack, ...) ((struct stack_key){(stack), {__VA_ARGS__}})
#define SERVICE_KEY(service, ...)                                                                  \
    STACK_KEY((service)->stack, "services", (service)->name, __VA_ARGS__)

/* The key's value; NULL: it is absent or null. */
json_t *stack_get(struct stack_key key);
/* "compose.yaml:12: services.web.ports" */
const char *stack_origin(struct stack_key key);
/* Each adds a sentence to its list of findings, unless the list has it. */
void stack_add_finding(json_t *findings, char *text);
__attribute__((format(printf, 2, 3))) void stack_refuse(struct stack_key key, const char *format,
                                                        ...);
__attribute__((format(printf, 2, 3))) void stack_miss(struct stack_key key, const char *format,
                                                      ...);
__attribute__((format(printf, 2, 3))) void stack_note(struct stack_key key, const char *format,
                                                      ...);
__attribute__((format(printf, 2, 3))) void stack_need_access(struct stack_key key,
                                                             const char *format, ...);
/* Adds a note that needs no action. `effect` and `name` are as in struct note_fold. */
void stack_note_folded(struct stack_key key, const char *effect, const char *name,
                       const char *text);

__attribute__((format(printf, 1, 2))) char *stack_format(const char *format, ...);
/* NULL: the project has no such service, or its profile is inactive. */
struct stack_service *stack_find(const struct stack *stack, const char *name);
/* The name of a network or volume, with the app's name in place of the project's. A copy also has
 * its own version of each one that the project names itself. */
const char *stack_resource_name(const struct stack *stack, const char *section, const char *key);

/* An upload may lack the sources of an image that was built elsewhere, so an isolated project pulls
 * a service that has both `build` and `image`, unless its pull_policy is build. */
bool stack_pulls_first(const struct stack_service *service);

static inline Fly__V1__Workload *stack_workload(const struct stack_service *service)
{
    return &service->process.program->workload;
}

#endif
