/*
 * flyrpc deploy - a folder, a git repository or an image, as an app that runs.
 *
 * A new release starts beside the one before, and takes its place when it is well. The app's copies
 * themselves say what there is (client/app/rollout.h), so an interrupted deploy is repeated.
 */
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "client/cli/arguments.h"
#include "client/deploy/commands.h"
#include "client/deploy/deploy_follow.h"
#include "client/deploy/deploy_packages.h"
#include "client/deploy/deploy_plan.h"
#include "client/deploy/deploy_rollout.h"
#include "client/deploy/deploy_side.h"
#include "fly/v1/council.rpc.h"
#include "proto/auth/token.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/time.h"
#include "proto/model/failover.h"

enum {
    KEY_PLAN = 0x200,
    KEY_SECRET,
    KEY_BRANCH,
    KEY_FOLLOW,
    KEY_ISOLATED,
    KEY_DETACH,
    KEY_FAILOVER,
    ARGUMENTS_MAX = 600,
    WHOLE_MS = 3600000,
    WHOLE_BYTES = 1 << 30,
};

static const char doc[] =
    "Starts a folder as an app, or puts its new release in place of the old one.\v"
    "Without an argument it takes the folder where you are. How the program starts is found in its "
    "files, unless it stands behind --. The old release ends when the new one answers; if that "
    "fails, nothing has changed.";

/* Options of launch that a release can have. */
static const char *const taken[] = {"name",   "region", "memory", "cores", "count",
                                    "spread", "port",   "health", "env",   "env-file",
                                    "disk",   "link",   "open",   "arch",  "volume"};

struct deploy {
    struct deploy_plan plan;
    bool only_plan;
    bool follows;
    bool detaches;
    bool failover_given;
    const char *secrets[WORKLOAD_VARIABLES_MAX];
    size_t secret_count;
    struct command command;
    struct deploy_rollout rollout;
};

static uint32_t failover_of(const char *value)
{
    int64_t ms = 0;

    if (strcasecmp(value, "off") == 0) {
        return 0;
    }
    if (!fly_duration_parse(value, &ms) || ms < FAILOVER_MIN_S * 1000 ||
        ms > FAILOVER_MAX_S * 1000) {
        command_usage("--failover '%.40s': a time from 10s to 1h, such as 60s; or off", value);
    }
    return (uint32_t)(ms / 1000);
}

static void take(int key, const char *value, void *user)
{
    struct deploy *d = user;

    if (key == KEY_PLAN) {
        d->only_plan = true;
    } else if (key == KEY_DETACH) {
        d->detaches = true;
    } else if (key == KEY_FAILOVER) {
        d->failover_given = true;
        d->rollout.failover_s = failover_of(value);
    } else if (key == KEY_ISOLATED) {
        d->plan.isolated = true;
    } else if (key == KEY_BRANCH || key == KEY_FOLLOW) {
        d->plan.branch = command_plain(value);
        d->follows = d->follows || key == KEY_FOLLOW;
    } else if (key == KEY_SECRET && d->secret_count < FLY_ARRAY_COUNT(d->secrets)) {
        d->secrets[d->secret_count++] = value;
    } else if (key == KEY_SECRET) {
        command_usage("a program may have %d variables", WORKLOAD_VARIABLES_MAX);
    } else {
        launch_take(key, value, &d->plan.input);
    }
}

static const struct argp_option *options(void)
{
    static const struct argp_option own[] = {
        {"plan", KEY_PLAN, NULL, 0, "Only show what would be started, and why", 0},
        {"secret", KEY_SECRET, "NAME[=VALUE]", 0, "A variable that later releases have too", 0},
        {"detach", KEY_DETACH, NULL, 0, "Leave it to the background once it is known what starts",
         0},
        {"failover", KEY_FAILOVER, "TIME|off", 0,
         "Start copies on another host when theirs is gone for so long, such as 60s", 0},
        {"branch", KEY_BRANCH, "NAME", 0, "Of the git repository", 0},
        {"follow", KEY_FOLLOW, "BRANCH", 0, "Deploy it again whenever it has changed, for ever", 0},
        {"isolated", KEY_ISOLATED, NULL, 0,
         "Clone it in a VM and build nothing here: for addresses that others gave", 0},
        {0},
    };
    static struct argp_option list[FLY_ARRAY_COUNT(taken) + FLY_ARRAY_COUNT(own)];

    launch_options_take(taken, FLY_ARRAY_COUNT(taken), list);
    memcpy(list + FLY_ARRAY_COUNT(taken), own, sizeof own);
    return list;
}

/* Where the files want the app, if the cluster has that; else anywhere. */
static void prefer_region(struct deploy *d)
{
    const Fly__V1__HelloReply *hello = d->command.session.hello;
    char wish[sizeof d->plan.app.region + 5];

    for (size_t i = 0; hello != NULL && i < hello->n_tags; i++) {
        if (region_is_any(d->plan.input.region) && d->plan.app.region[0] != '\0' &&
            strcasecmp(hello->tags[i]->region, d->plan.app.region) == 0) {
            (void)snprintf(wish, sizeof wish, "%s,any", d->plan.app.region);
            command_region_list(wish, d->plan.input.region);
        }
    }
}

/* Who changes a line does not want another size. */
static void keep_size(struct deploy *d)
{
    const struct deploy_copies *copies = &d->rollout.copies;
    struct launch_input *input = &d->plan.input;

    if (copies->latest.number != 0) {
        input->count = d->plan.any_count ? (uint32_t)copies->latest_count : input->count;
        input->cores = d->plan.any_cores ? copies->cores : input->cores;
        input->memory_bytes = deploy_plan_memory(&d->plan, copies->memory_bytes);
    }
}

/* Secrets are the app's, not a release's: the new one has those of the latest. */
static int take_secrets(struct deploy *d)
{
    const struct deploy_rollout *r = &d->rollout;
    const uint32_t latest = r->copies.latest.number;

    if (latest != 0 && deploy_releases_at(&r->releases, latest) == NULL &&
        r->releases.missing[0] != '\0') {
        command_say(&d->command, "%s may have secrets of the app, and does not answer",
                    r->releases.missing);
        return EXIT_TRY_AGAIN;
    }
    return r->releases.count == 0
               ? EXIT_DONE
               : deploy_release_read(&d->plan.input.program, &d->command, d->plan.input.name,
                                     r->releases.list[0].number, DEPLOY_READ_SECRETS);
}

/* What is done once for all copies: their packages, and what the app wants done before it changes,
 * such as a migration of its database. */
static int prepare(void *user)
{
    struct deploy *d = user;
    const struct app *app = &d->plan.app;
    char *shell[] = {"sh", "-c", (char *)(uintptr_t)app->release, NULL};
    char machine[FLY_NAME_SIZE];
    int ended = 0;
    int code = deploy_packages_may(&d->plan, &d->command)
                   ? deploy_packages(&d->plan, &d->command, &d->rollout.installs)
                   : EXIT_DONE;

    if (code != EXIT_DONE || app->release[0] == '\0') {
        return code;
    }
    if ((deploy_scopes(&d->command) & TOKEN_SCOPE_EXEC) == 0) {
        command_say(&d->command, "'%s' is left to you: your token has no scope exec", app->release);
        return EXIT_DONE;
    }
    code = deploy_side_app(&d->command, &d->plan.input, shell, 3, &ended, machine);
    if (code == EXIT_DONE && ended != 0) {
        command_say(&d->command, "'%s' ended with exit code %d", app->release, ended);
        code = EXIT_ERROR;
    }
    return code;
}

/* Nobody stands in for a node whose slice has no copies. */
static void doubt_failover(struct command *command)
{
    const Fly__V1__ReplicasRequest request = FLY__V1__REPLICAS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    size_t together = 0;

    if (command_try(command, &rpc_council_replicas, &request.base, &reply, NULL) == FLY_OK) {
        const Fly__V1__ReplicasReply *told = (const Fly__V1__ReplicasReply *)reply.message;
        for (size_t i = 0; i < told->n_slices; i++) {
            together += told->slices[i]->together != 0;
        }
        if (together < 2) {
            command_say(command, "no other host starts its copies yet: failover needs three peers "
                                 "that keep copies for each other ('flyrpc replicas')");
        }
    }
    rpc_reply_fini(&reply);
}

static int deploy(struct deploy *d)
{
    struct deploy_rollout *r = &d->rollout;
    const struct fly_bytes workload = deploy_plan_pack(&d->plan, &d->command);
    const char *wish = d->plan.input.arch;

    (void)crypto_generichash(r->of.made_of, sizeof r->of.made_of, workload.data, workload.size,
                             (const uint8_t *)wish,
                             wish != NULL ? strnlen(wish, FLY_ARCH_SIZE) : 0);
    deploy_source_tell(&d->plan.source, r->of.source);
    if (d->command.word_count > 0 && deploy_source_is_open(d->command.words[0])) {
        const char *branch = d->plan.branch != NULL ? d->plan.branch : "";
        (void)fly_copy_string(r->of.address, sizeof r->of.address, d->command.words[0]);
        (void)fly_copy_string(r->of.branch, sizeof r->of.branch, branch);
    }
    for (size_t i = 0; i < d->secret_count; i++) {
        variables_take_secret(&d->plan.input.program.variables, d->secrets[i]);
    }
    session_limit(&d->command.session, WHOLE_MS, WHOLE_BYTES);
    int code = deploy_rollout_look(r);
    code = code == EXIT_DONE ? take_secrets(d) : code;
    if (code != EXIT_DONE) {
        return code;
    }
    prefer_region(d);
    keep_size(d);
    r->failover_s = d->failover_given ? r->failover_s : r->copies.failover_s;
    if (r->failover_s != 0) {
        doubt_failover(&d->command);
    }
    r->installs = (d->plan.app.npm[0] != '\0' || d->plan.app.pip[0] != '\0') &&
                  !deploy_packages_may(&d->plan, &d->command);
    r->prepare = prepare;
    r->user = d;
    return deploy_rollout_run(r);
}

/* Nobody waits for it: whether it went well is for `flyrpc ps` to say. */
static int detach(struct deploy *d)
{
    const pid_t child = fork();

    if (child != 0) {
        command_say(&d->command,
                    child > 0 ? "it goes on in the background: 'flyrpc ps %s' shows it"
                              : "%s cannot be deployed in the background",
                    d->plan.input.name);
        if (child > 0) {
            deploy_source_leave();
        }
        return child > 0 ? EXIT_DONE : EXIT_ERROR;
    }
    const int nowhere = open("/dev/null", O_RDWR | O_CLOEXEC);
    FLY_CHECK(setsid() > 0 && nowhere >= 0 && dup2(nowhere, STDIN_FILENO) == STDIN_FILENO &&
              dup2(nowhere, STDOUT_FILENO) == STDOUT_FILENO &&
              dup2(nowhere, STDERR_FILENO) == STDERR_FILENO);
    return deploy(d);
}

int command_deploy(int argc, char **argv)
{
    static struct deploy d;
    const struct command_spec spec = {
        .name = "flyrpc deploy",
        .args_doc = "[FOLDER|GIT-URL|IMAGE] [-- PROGRAM [ARGUMENT...]]",
        .doc = doc,
        .usual = " plan name memory count port secret ",
        .words_max = 1,
        .options = options(),
        .take = take,
        .user = &d,
        .program = true,
    };
    static char *given[ARGUMENTS_MAX]; /* values of variables get covered */
    int code = EXIT_DONE;

    for (int i = 0; i < argc && i < ARGUMENTS_MAX; i++) {
        given[i] = strdup(argv[i]);
        FLY_CHECK(given[i] != NULL);
    }
    program_init(&d.plan.input.program);
    command_begin(&d.command, &spec, argc, argv);
    d.rollout.command = &d.command;
    d.rollout.input = &d.plan.input;
    d.rollout.since_ms = fly_clock_boot_ms();
    if (d.follows && d.command.word_count == 1) {
        return command_end(&d.command,
                           deploy_follow(&d.command, d.plan.branch,
                                         argc < ARGUMENTS_MAX ? argc : ARGUMENTS_MAX, given));
    }
    if (d.follows) {
        command_usage("--follow is for a git repository: flyrpc deploy --follow main https://…");
    }
    if (d.detaches && d.plan.isolated) {
        command_usage(
            "--detach begins when it is known what starts, for which --isolated has a VM: "
            "leave one of them out");
    }
    deploy_plan_make(&d.plan, &d.command);
    if (d.only_plan) {
        deploy_plan_put(&d.plan, &d.command);
    } else {
        code = d.detaches ? detach(&d) : deploy(&d);
    }
    app_fini(&d.plan.app);
    return command_end(&d.command, code);
}
