#include "client/deploy/deploy_options.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "client/apps/app_audience.h"
#include "client/deploy/deploy_network.h"
#include "client/deploy/kept/publishing.h"
#include "client/deploy/kept/record.h"
#include "client/lib/output/shape_audience.h"
#include "proto/auth/token_chain.h"
#include "proto/auth/token_claims.h"
#include "proto/base/check.h"
#include "proto/base/time.h"
#include "proto/model/failover.h"

enum {
    KEY_PLAN = 0x200,
    KEY_SECRET,
    KEY_BRANCH,
    KEY_FOLLOW,
    KEY_ISOLATED,
    KEY_ISOLATED_SOURCE,
    KEY_DETACH,
    KEY_FAILOVER,
    KEY_WORKER,
    KEY_UNSET,
    KEY_UNMOUNT,
    KEY_UNLINK,
    KEY_PUBLISH,
    KEY_UNPUBLISH,
    KEY_PRIVATE,
    KEY_PUBLIC,
    KEY_HTTP2,
    KEY_SINGLE_HOST,
    KEY_DOWNTIME,
    KEY_BUILD_ARG,
    KEY_BUILD_TARGET,
    KEY_BUILDER,
    KEY_BUILD_TIMEOUT,
    KEY_PROFILE,
    KEY_RECREATE,
    KEY_PULL,
    KEY_NETWORK,
    KEY_RUNTIME,
    KEY_WRITE_DOCKERFILE,
    KEY_ONLY_NEW,
    KEY_NO_REPLICAS,
    KEY_SOURCE_VERSION,
    KEY_EDIT_PATH,
    KEY_EDIT_TEXT,
};

#define UNSET_OPTIONS RECORD_OPTIONS ", public, copy, compose, file, env-file, profile"

static const char doc[] =
    "Deploys a directory (default: .), Compose project, git repository or image.\v"
    "A command after -- overrides the detected one. A failure or Ctrl-C rolls the deploy back; if "
    "flyrpc is killed, the cluster finishes it. Later deploys keep all settings except --env, "
    "--build-arg and a program's --env-file.";

/* Options of launch that a release can have. */
static const char *const taken[] = {"name",
                                    "region",
                                    "memory",
                                    "cores",
                                    "count",
                                    "spread",
                                    "port",
                                    "health",
                                    "env",
                                    "env-file",
                                    "disk",
                                    "link",
                                    "open",
                                    "arch",
                                    "volume",
                                    "entrypoint",
                                    "pid1",
                                    "stop-timeout",
                                    "stop-signal",
                                    "sleep",
                                    "health-cmd",
                                    "health-header",
                                    "health-interval",
                                    "health-timeout",
                                    "health-start-period",
                                    "health-retries",
                                    "health-restart-after",
                                    "no-healthcheck"};

static void take_failover(struct deploy *d, const char *value)
{
    int64_t ms = 0;

    if (strcasecmp(value, "off") == 0) {
        d->failover = FLY__V1__APP_FAILOVER__APP_FAILOVER_OFF;
    } else if (strcasecmp(value, "default") == 0) {
        d->failover = FLY__V1__APP_FAILOVER__APP_FAILOVER_DEFAULT;
    } else if (fly_duration_parse(value, &ms) && ms >= FAILOVER_MIN_S * 1000 &&
               ms <= FAILOVER_MAX_S * 1000) {
        d->failover = FLY__V1__APP_FAILOVER__APP_FAILOVER_LEASE;
    } else {
        command_usage("--failover: invalid duration '%.40s': must be 10s to 1h, such as 60s, or "
                      "off, or default",
                      value);
    }
    d->failover_given = true;
    d->failover_s = (uint32_t)(ms / 1000);
}

static void take_runtime(const struct deploy *d, const char *value)
{
    if (strcmp(value, "host") != 0 && strcmp(value, "image") != 0) {
        command_usage("--runtime: '%.40s' is not one of host, image", value);
    }
    record_set(d->plan.options, "runtime", value);
}

static void take_unset(struct deploy *d, const char *value)
{
    char word[WORD_LIST_WORD_SIZE] = "";

    (void)word_list_next(&value, word);
    do {
        const bool for_compose = strcmp(word, "file") == 0 || strcmp(word, "env-file") == 0 ||
                                 strcmp(word, "profile") == 0 || strcmp(word, "command") == 0 ||
                                 strcmp(word, "public") == 0 || strcmp(word, "copy") == 0;
        if (!for_compose && d->single_program_option == NULL) {
            d->single_program_option = "this --unset";
        }
        if (!record_keeps(word) && !for_compose && strcmp(word, RECORD_COMPOSE) != 0) {
            command_usage("--unset: '%.40s' is not one of " UNSET_OPTIONS
                          "; see also --unmount and --unlink",
                          word);
        }
        record_set(d->inherit.unset, word, NULL);
    } while (word_list_next(&value, word));
}

static void take_for_compose(const struct deploy *d, const char *option, const char *value)
{
    if (json_object_get(d->compose, option) == NULL) {
        FLY_CHECK(json_object_set_new(d->compose, option, json_array()) == 0);
    }
    if (value[0] == '\0' ||
        json_array_append_new(json_object_get(d->compose, option), json_string(value)) != 0) {
        command_usage("--%s: the value is empty, or not UTF-8 text", option);
    }
}

/* False: the option is not one that only an edge or `flyrpc add` gives. */
static bool take_hidden(struct deploy *d, int key, const char *value)
{
    struct redeploy *r = &d->redeploy;

    if (key == KEY_ONLY_NEW) {
        d->target.only_new = true;
    } else if (key == KEY_NO_REPLICAS) {
        d->without_replicas = true;
    } else if (key == KEY_SOURCE_VERSION) {
        r->version = value;
    } else if (key == KEY_EDIT_PATH) {
        r->edit_path = value;
    } else if (key == KEY_EDIT_TEXT) {
        r->edits = r->edits != NULL ? r->edits : json_object();
        if (json_object_set_new(r->edits, r->edit_path, json_string(value)) != 0) {
            command_usage("an edit needs a path and UTF-8 text");
        }
    } else {
        return false;
    }
    return true;
}

static void take_option(struct deploy *d, int key, const char *value)
{
    if (key == 'f' || key == KEY_PROFILE || key == PROGRAM_ENV_FILE) {
        take_for_compose(d,
                         key == 'f'           ? "file"
                         : key == KEY_PROFILE ? "profile"
                                              : "env-file",
                         value);
    } else if (key == KEY_RECREATE) {
        d->target.recreates = true;
    } else if (key == KEY_PULL) {
        if (strcmp(value, "always") != 0 && strcmp(value, "missing") != 0) {
            command_usage("--pull: '%.40s' is not one of always, missing", value);
        }
        d->pull = value;
        d->plan.input.program.live.pull =
            strcmp(value, "always") == 0 ? IMAGE_PULL_ALWAYS : IMAGE_PULL_MISSING;
    } else if (key == KEY_NETWORK) {
        d->target.network = deploy_network_parse(value);
    } else if (key == KEY_PLAN || key == KEY_WRITE_DOCKERFILE) {
        d->inherit.only_plan = true;
        d->plan.runtime.writes = d->plan.runtime.writes || key == KEY_WRITE_DOCKERFILE;
    } else if (key == KEY_RUNTIME) {
        take_runtime(d, value);
    } else if (key == KEY_WORKER) {
        record_set(d->plan.options, "worker", NULL);
    } else if (key == KEY_PUBLISH || key == KEY_UNPUBLISH) {
        publishing_take(d->plan.options, key == KEY_PUBLISH ? "publish" : "unpublish", value);
    } else if (key == KEY_PRIVATE || key == KEY_HTTP2) {
        record_set(d->plan.options, key == KEY_PRIVATE ? "private" : "http2", NULL);
    } else if (key == KEY_PUBLIC) {
        d->public_ports = FLY__V1__APP_PUBLIC__APP_PUBLIC_ON;
    } else if (key == KEY_BUILD_ARG) {
        deploy_source_take_build_arg(&d->plan.build_args, value);
    } else if (key == KEY_BUILD_TARGET) {
        record_set(d->plan.options, "build-target", command_plain(value));
    } else if (key == KEY_UNSET) {
        take_unset(d, value);
    } else if (key == KEY_UNMOUNT || key == KEY_UNLINK) {
        if (json_array_append_new(key == KEY_UNMOUNT ? d->inherit.unmount : d->inherit.unlink,
                                  json_string(value)) != 0) {
            command_usage("--unmount and --unlink take a name");
        }
    } else if (key == KEY_DOWNTIME) {
        d->target.allow_downtime = true;
    } else if (key == KEY_SINGLE_HOST) {
        d->target.allow_single_host = true;
    } else if (key == KEY_DETACH) {
        d->detaches = d->target.detaches = true;
    } else if (key == KEY_FAILOVER) {
        take_failover(d, value);
    } else if (key == KEY_ISOLATED || key == KEY_ISOLATED_SOURCE) {
        d->plan.isolated = true;
        d->plan.source_kind = value;
    } else if (key == KEY_BRANCH || key == KEY_FOLLOW) {
        d->plan.branch = command_plain(value);
        d->follows = d->follows || key == KEY_FOLLOW;
    } else if (key == KEY_SECRET && d->secret_count < FLY_ARRAY_COUNT(d->secrets)) {
        d->secrets[d->secret_count++] = value;
    } else if (key == KEY_SECRET) {
        command_usage("a program can have at most %d environment variables",
                      WORKLOAD_VARIABLES_MAX);
    } else {
        launch_take(key, value, &d->plan.input);
        record_note(d->plan.options, key, value);
    }
}

static const struct argp_option *options(void)
{
    static const struct argp_option own[] = {
        {"plan", KEY_PLAN, NULL, 0, "Show what would be deployed, without deploying", 0},
        {"file", 'f', "FILE", 0, "Deploy this Compose file; repeatable", 0},
        {"profile", KEY_PROFILE, "NAME", 0, "Activate a profile of the Compose file; repeatable",
         0},
        {"force-recreate", KEY_RECREATE, NULL, 0, "Restart unchanged Compose services too", 0},
        {"pull", KEY_PULL, "always|missing", 0, "When to look up the tags of images", 0},
        {"secret", KEY_SECRET, "NAME[=VALUE]", 0, "Set a secret, which later releases keep", 0},
        {"worker", KEY_WORKER, NULL, 0, "Deploy a worker, which listens on no port", 0},
        {"unset", KEY_UNSET, "SETTING", 0,
         "Reset a setting kept from an earlier deploy: " UNSET_OPTIONS, 0},
        {"unmount", KEY_UNMOUNT, "VOLUME", 0, "Remove a volume from the app; its data stays", 0},
        {"unlink", KEY_UNLINK, "NAME[:PORT]", 0, "Remove a link from the app", 0},
        {"publish", KEY_PUBLISH, "PORT[:TARGET][/udp]", 0,
         "Accept clients at this port on every edge; repeatable", 0},
        {"unpublish", KEY_UNPUBLISH, "PORT[/udp]", 0, "Remove a published port from the app", 0},
        {"private", KEY_PRIVATE, NULL, 0, "Publish no name and no port; only links reach the app",
         0},
        {"public", KEY_PUBLIC, NULL, 0,
         "Keep the automatic ports open to everyone, even if the cluster limits them to the LAN",
         0},
        {"http2", KEY_HTTP2, NULL, 0, "The program expects HTTP/2 without TLS, as gRPC servers do",
         0},
        {"build-arg", KEY_BUILD_ARG, "NAME[=VALUE]", 0,
         "Set an ARG of the Dockerfile for this deploy; repeatable", 0},
        {"build-target", KEY_BUILD_TARGET, "STAGE", 0, "Build this stage of the Dockerfile", 0},
        {"builder", KEY_BUILDER, "host|local", 0,
         "Where this deploy builds Dockerfiles [local, if this computer can]", 0},
        {"build-timeout", KEY_BUILD_TIMEOUT, "TIME", 0,
         "Time limit of a Dockerfile build on a host", 0},
        {"runtime", KEY_RUNTIME, "host|image", 0,
         "Use the hosts' Node.js, Python or Go, or the official image", 0},
        {"write-dockerfile", KEY_WRITE_DOCKERFILE, NULL, 0,
         "Save the generated Dockerfile in the directory, without deploying", 0},
        DEPLOY_NETWORK_OPTION(KEY_NETWORK),
        DEPLOY_SINGLE_HOST_OPTION(KEY_SINGLE_HOST),
        DEPLOY_DOWNTIME_OPTION(KEY_DOWNTIME),
        DEPLOY_DETACH_OPTION(KEY_DETACH),
        {"failover", KEY_FAILOVER, "TIME|off|default", 0,
         "Replace the replicas of a host that is down for this long, and never run one twice", 0},
        {"branch", KEY_BRANCH, "NAME", 0, "Git branch to deploy", 0},
        {"follow", KEY_FOLLOW, "BRANCH", 0,
         "Deploy this branch whenever it changes; the cluster takes over if it can", 0},
        {"isolated", KEY_ISOLATED, NULL, 0,
         "Clone in a VM and build nothing locally; use for untrusted URLs", 0},
        {"untrusted-source", KEY_ISOLATED_SOURCE, "directory|image", OPTION_HIDDEN, NULL, 0},
        {"only-new", KEY_ONLY_NEW, NULL, OPTION_HIDDEN, NULL, 0},
        {"no-replicas", KEY_NO_REPLICAS, NULL, OPTION_HIDDEN, NULL, 0},
        {"source-version", KEY_SOURCE_VERSION, "VERSION", OPTION_HIDDEN, NULL, 0},
        {"source-path", KEY_EDIT_PATH, "PATH", OPTION_HIDDEN, NULL, 0},
        {"source-text", KEY_EDIT_TEXT, "TEXT", OPTION_HIDDEN, NULL, 0},
        {0},
    };
    static struct argp_option list[FLY_ARRAY_COUNT(taken) + FLY_ARRAY_COUNT(own)];

    launch_options_take(taken, FLY_ARRAY_COUNT(taken), list);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(taken); i++) {
        if (strcmp(list[i].name, "count") == 0) {
            list[i].doc = "Number of replicas (at most 1000)";
        }
    }
    memcpy(list + FLY_ARRAY_COUNT(taken), own, sizeof own);
    return list;
}

static void take(int key, const char *value, void *user)
{
    static const char for_projects[] =
        " plan file profile env-file force-recreate name region arch secret unset build-arg branch "
        "pull follow isolated untrusted-source detach failover allow-downtime allow-single-host "
        "public network link unlink only-new builder build-timeout no-replicas source-version "
        "source-path source-text ";
    static char refused[64];
    const struct argp_option *option = options();
    struct deploy *d = user;
    char word[64];

    while (option->key != key) {
        option++;
    }
    (void)snprintf(word, sizeof word, " %s ", option->name);
    if (strstr(for_projects, word) == NULL && d->single_program_option == NULL) {
        (void)snprintf(refused, sizeof refused, "--%s", option->name);
        d->single_program_option = refused;
    }
    d->names_app = d->names_app || strcmp(option->name, "name") == 0;
    if (key == KEY_BUILDER) {
        builder_take_place(&d->plan.builder, value);
    } else if (key == KEY_BUILD_TIMEOUT) {
        builder_take_timeout(&d->plan.builder, value);
    } else if (!take_hidden(d, key, value)) {
        take_option(d, key, value);
    }
}

static void refuse_conflicts(const struct deploy *d)
{
    const json_t *given = d->plan.options;
    bool once = json_array_size(d->inherit.unmount) + json_array_size(d->inherit.unlink) > 0;
    const char *name = NULL;
    json_t *value = NULL;

    publishing_check(given);
    if (d->public_ports == FLY__V1__APP_PUBLIC__APP_PUBLIC_ON &&
        (json_object_get(given, "private") != NULL ||
         json_object_get(d->inherit.unset, "public") != NULL)) {
        command_usage("--public cannot be combined with --private or --unset public");
    }
    once = once || json_object_get(given, "unpublish") != NULL;
    if (d->follows && d->command.word_count != 1) {
        command_usage("--follow requires a git repository: flyrpc deploy --follow main https://…");
    }
    for (size_t i = 0; i < d->secret_count; i++) {
        once = once || variables_reads_stdin(d->secrets[i]);
    }
    if (d->follows && d->target.allow_downtime) {
        command_usage("--follow cannot be combined with --allow-downtime");
    }
    if (d->plan.runtime.writes && (d->follows || json_object_get(given, "runtime") != NULL)) {
        command_usage("--write-dockerfile cannot be combined with --follow or --runtime");
    }
    if (d->plan.isolated && d->plan.builder.place == BUILDER_LOCAL) {
        command_usage("--isolated cannot be combined with --builder local");
    }
    if (d->follows && d->pull != NULL) {
        command_usage("--follow cannot be combined with --pull: set pull_policy in the project");
    }
    if (d->follows && once) {
        command_usage("--follow repeats the deploy, but --unmount, --unlink, --unpublish and "
                      "--secret NAME=- work only once: deploy with them first");
    }
    if (json_object_get(given, "worker") != NULL &&
        (json_object_get(given, "port") != NULL || json_object_get(given, "health") != NULL)) {
        command_usage("--worker cannot be combined with --port or --health");
    }
    json_object_foreach(d->inherit.unset, name, value)
    {
        const char *option = strcmp(name, RECORD_COMPOSE) == 0 ? "file" : name;
        if ((json_object_get(given, name) != NULL && strcmp(name, "publish") != 0) ||
            json_object_get(d->compose, option) != NULL) {
            command_usage("--unset %s: this command line also sets it", name);
        }
    }
}

void deploy_options_parse(struct deploy *d, int argc, char **argv)
{
    const struct command_spec spec = {
        .name = "flyrpc deploy",
        .args_doc = "[DIR|GIT-URL|IMAGE] [-- PROGRAM [ARGUMENT...]]",
        .doc = doc,
        .usual = " plan file name memory count port publish secret ",
        .words_max = 1,
        .options = options(),
        .take = take,
        .user = d,
        .program = true,
    };

    d->compose = json_object();
    d->plan.options = json_object();
    d->plan.kept = json_array();
    d->inherit = (struct deploy_inherit){.plan = &d->plan,
                                         .target = &d->target,
                                         .unset = json_object(),
                                         .unmount = json_array(),
                                         .unlink = json_array()};
    program_init(&d->plan.input.program);
    command_begin(&d->command, &spec, argc, argv);
    if (d->command.program_count > 0) {
        record_set_command(d->plan.options, d->command.program, d->command.program_count);
        d->single_program_option = "a command after --";
    }
    refuse_conflicts(d);
    if (json_object_del(d->inherit.unset, "public") == 0) {
        d->public_ports = FLY__V1__APP_PUBLIC__APP_PUBLIC_OFF;
    }
}

/* --- audiences --- */

static bool is_collaborator(const struct deploy *d)
{
    struct token_claims claims;

    return d->target.live != NULL && token_claims_peek(d->command.settings.token, &claims) &&
           (claims.scopes & TOKEN_SCOPE_ADMIN) == 0 && strcmp(claims.subject, d->target.owner) != 0;
}

void deploy_choose_public(struct deploy *d, Fly__V1__AppPublic of_file)
{
    struct deploy_target *t = &d->target;
    const Fly__V1__Workload *w = &t->processes[0].program->workload;
    const bool given = d->public_ports != FLY__V1__APP_PUBLIC__APP_PUBLIC_KEEP;
    const bool is_public = t->view.app != NULL && t->view.app->public_ports;

    t->public_ports = given ? d->public_ports : of_file;
    const bool opens = t->public_ports == FLY__V1__APP_PUBLIC__APP_PUBLIC_ON;
    if (w->unpublished && w->service == NULL) {
        if (opens && given) {
            command_usage("--public: the app is private; add --unset private, or remove `private` "
                          "from its configuration file");
        } else if (opens) {
            command_say(&d->command, "public is true, but has no effect: the app is private");
        }
        t->public_ports = FLY__V1__APP_PUBLIC__APP_PUBLIC_OFF;
    } else if (opens && !given && !is_public && is_collaborator(d)) {
        command_say(&d->command, "public is true, but only %s or an admin can make %s public",
                    t->owner, t->name);
        t->public_ports = FLY__V1__APP_PUBLIC__APP_PUBLIC_KEEP;
    } else if (is_public && t->public_ports == FLY__V1__APP_PUBLIC__APP_PUBLIC_KEEP) {
        command_say(&d->command, "keeping --public");
    }
}

/* A plan does not read an image, so it assumes that a program other than a worker has a port. */
static bool plans_address(const struct deploy *d)
{
    const Fly__V1__Workload *w = &d->target.processes[0].program->workload;

    return !w->unpublished &&
           (w->service != NULL
                ? w->port != 0
                : w->port != 0 ||
                      (!d->plan.app.worker && json_object_get(d->plan.options, "worker") == NULL));
}

void deploy_plan_audiences(const struct deploy *d, json_t *summary)
{
    const struct deploy_target *t = &d->target;
    const Fly__V1__AppAddress *address = t->view.status != NULL ? t->view.status->address : NULL;
    struct entrance automatic = {.kind = ENTRANCE_STABLE_PORT,
                                 .lan_only = app_is_lan_only(t->view.status),
                                 .is_public = deploy_target_is_public(t)};
    json_t *list = json_array();

    if (plans_address(d)) {
        shape_audience_add_names(list, address);
        shape_audience_add(list, automatic, NULL, NULL);
        automatic.kind = ENTRANCE_HOST_PORT;
        shape_audience_add(list, automatic, NULL, t->processes[0].name);
    }
    for (size_t i = 0; i < t->process_count; i++) {
        const Fly__V1__Workload *w = &t->processes[i].program->workload;
        shape_audience_add_published(list, w->publish, w->n_publish, t->processes[i].name);
        if (w->container != NULL && w->container->host_network) {
            shape_audience_add(list, (struct entrance){.kind = ENTRANCE_HOST_NETWORK}, NULL,
                               t->processes[i].name);
        }
    }
    (void)json_object_set_new(summary, "public", json_boolean(automatic.is_public));
    (void)json_object_set_new(summary, "audiences", list);
}
