#include "client/deploy/deploy_rollout.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/hangup.h"
#include "client/cli/print.h"
#include "client/deploy/deploy_conflict.h"
#include "client/deploy/deploy_cron.h"
#include "client/deploy/deploy_keep.h"
#include "client/deploy/deploy_smoke.h"
#include "client/deploy/deploy_start.h"
#include "client/deploy/deploy_stop.h"
#include "client/deploy/deploy_unfinished.h"
#include "proto/auth/token.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/id.h"
#include "proto/model/failover.h"
#include "proto/model/retention.h"

enum { HASH_MEMORY = 8 << 20 };

int deploy_rollout_look(struct deploy_rollout *r)
{
    const struct deploy_copies *copies = &r->copies;
    const struct deploy_releases *releases = &r->releases;
    const char *name = r->input->name;

    deploy_be_patient(r->command);
    program_init(&r->previous);
    int code = deploy_copies_find(&r->copies, r->command, name, NULL);
    code = code == EXIT_DONE ? deploy_releases_find(&r->releases, r->command, name) : code;
    if (code != EXIT_DONE) {
        return code;
    }
    r->current = deploy_releases_at(releases, copies->latest.number);
    if (r->current == NULL && copies->count > 0 && releases->missing[0] != '\0') {
        return deploy_refuse(r->command, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE,
                             "%s may have the app's settings and secrets, and does not answer",
                             releases->missing);
    }
    if (releases->count > 0 && (r->current == NULL || copies->missing[0] != '\0')) {
        r->current = &releases->list[0]; /* its replicas are lost, or cannot be listed */
    }
    unfinished_skip(r);
    return r->current == NULL ? EXIT_DONE
                              : deploy_release_read(&r->previous, r->command, name,
                                                    r->current->number, DEPLOY_READ_ALL);
}

bool deploy_rollout_name_taken(const struct deploy_rollout *r, char why[static RPC_TEXT_SIZE])
{
    const struct deploy_copies *copies = &r->copies;

    why[0] = '\0';
    if (copies->other[0] != '\0' && copies->count == 0) {
        (void)snprintf(why, RPC_TEXT_SIZE, "the name %s belongs to %s of the user %s", copies->app,
                       copies->other_deployed ? "an app" : "a VM", copies->other);
    } else if (copies->foreign[0] != '\0') {
        (void)snprintf(why, RPC_TEXT_SIZE,
                       "your VM %s has the name %s but was not created by your deploys",
                       copies->foreign, copies->app);
    }
    return why[0] != '\0';
}

void deploy_rollout_like(struct deploy_rollout *r, const struct deploy_release *release)
{
    struct launch_input *input = r->input;

    r->of = *release;
    input->program.arch = r->of.arch[0] != '\0' ? r->of.arch : NULL;
    (void)snprintf(input->region, sizeof input->region, "%s", r->of.region);
}

/* Makes `input` and `of` the current release, with its size. */
static void take_current(struct deploy_rollout *r)
{
    struct launch_input *input = r->input;
    const struct deploy_copies *copies = &r->copies;
    const bool lost = copies->count == 0;

    variables_clear(&input->program.variables);
    for (size_t i = 0; i < r->previous.variables.count; i++) {
        variables_take_over(&input->program.variables, r->previous.variables.list[i]);
    }
    input->program.workload = r->previous.workload;
    input->program.given = true;
    deploy_rollout_like(r, r->current);
    input->count = lost ? 1 : (uint32_t)copies->latest_count;
    input->cores = lost ? r->current->cores : copies->cores;
    input->memory = "";
    input->memory_bytes = lost ? r->current->memory_bytes : copies->memory_bytes;
    r->failover_s = copies->failover_s;
}

int deploy_rollout_latest(struct deploy_rollout *r)
{
    char why[RPC_TEXT_SIZE];
    const int code = deploy_rollout_look(r);

    if (code != EXIT_DONE) {
        return code;
    }
    if (deploy_rollout_name_taken(r, why)) {
        command_usage("%s", why);
    }
    if (r->current == NULL && r->releases.missing[0] != '\0') {
        return deploy_refuse(r->command, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE,
                             "no such app was found, but %s does not answer", r->releases.missing);
    }
    if (r->current == NULL ||
        (r->current->number < r->copies.latest.number && r->unfinished == 0)) {
        return command_fail_text(
            r->command, r->copies.count == 0 ? "no such app is running: list apps with `flyrpc "
                                               "apps`, or start one with `flyrpc deploy`"
                                             : "the release was deployed by an older flyrpc and is "
                                               "not stored on the hosts: deploy the app again");
    }
    take_current(r);
    return EXIT_DONE;
}

/* In the order of their names, whatever order they came in. */
static void add_secrets(crypto_generichash_state *state, const struct variables *v)
{
    const Fly__V1__Variable *last = NULL;

    for (;;) {
        const Fly__V1__Variable *next = NULL;
        for (size_t i = 0; i < v->count; i++) {
            const Fly__V1__Variable *one = v->list[i];
            if (one->secret && (last == NULL || strcmp(one->name, last->name) > 0) &&
                (next == NULL || strcmp(one->name, next->name) < 0)) {
                next = one;
            }
        }
        if (next == NULL) {
            return;
        }
        (void)crypto_generichash_update(state, (const uint8_t *)next->name, strlen(next->name) + 1);
        (void)crypto_generichash_update(state, (const uint8_t *)next->value,
                                        strlen(next->value) + 1);
        last = next;
    }
}

/* Of all that a release runs with. Variables may be passwords, and everybody who may list VMs sees
 * their labels: so it is costly to try which one gives the same. */
static void digest(const struct deploy_rollout *r, char out[static RELEASE_DIGEST_SIZE])
{
    const struct launch_input *input = r->input;
    uint8_t hash[crypto_generichash_BYTES];
    uint8_t salt[crypto_pwhash_SALTBYTES];
    uint8_t slow[crypto_pwhash_BYTES_MIN];
    crypto_generichash_state state;
    char size[256];

    (void)snprintf(size, sizeof size, "%s %u %llu ", input->region, input->cores,
                   (unsigned long long)input->memory_bytes);
    (void)crypto_generichash_init(&state, NULL, 0, sizeof hash);
    (void)crypto_generichash_update(&state, (const uint8_t *)size, strlen(size));
    (void)crypto_generichash_update(&state, r->of.made_of, sizeof r->of.made_of);
    if (r->failover_s != 0) {
        (void)snprintf(size, sizeof size, FAILOVER_LABEL "%u", r->failover_s);
        (void)crypto_generichash_update(&state, (const uint8_t *)size, strlen(size));
    }
    add_secrets(&state, &input->program.variables);
    (void)crypto_generichash_final(&state, hash, sizeof hash);
    (void)crypto_generichash(salt, sizeof salt, (const uint8_t *)input->name, strlen(input->name),
                             NULL, 0);
    FLY_CHECK(crypto_pwhash(slow, sizeof slow, (const char *)hash, sizeof hash, salt,
                            crypto_pwhash_OPSLIMIT_MIN, HASH_MEMORY,
                            crypto_pwhash_ALG_DEFAULT) == 0);
    fly_hex_encode(slow, RELEASE_DIGEST_SIZE / 2, out);
}

/* Starts the release that was stopped for one that failed. */
static void restore(struct deploy_rollout *r)
{
    struct command *command = r->command;
    struct release before = {.number = r->current->number};

    command_say(command, "starting release %u again", before.number);
    (void)fly_copy_string(before.digest, sizeof before.digest, r->current->digest);
    r->failed_variables = r->input->program.variables;
    r->input->program.variables.count = 0;
    take_current(r);
    command->timeout_given_ms = 0; /* --timeout was for the new release */
    command->timeout_ms = DEPLOY_START_MS;
    deploy_start_again(r, &before);
}

/* Two replicas cannot hold one volume: the old one stops first, and returns if the new one fails.
 * With `migrates`, the release command runs between the two. */
static int replace(struct deploy_rollout *r, struct release *release, const char *holder,
                   bool migrates)
{
    struct command *command = r->command;
    struct rollout_copy old = {.ends = false};

    for (size_t i = 0; i < r->copies.count; i++) {
        old = strcmp(r->copies.copies[i].id, holder) == 0 ? r->copies.copies[i] : old;
    }
    old.ends = true;
    deploy_smoke_baseline(r);
    if (!deploy_stop(command, &old, 1, &r->previous.workload) || session_interrupted()) {
        hangup_disarm();
        r->restarted = true;
        const int code = session_resume() ? EXIT_INTERRUPTED : EXIT_TRY_AGAIN;
        deploy_stop_undo(command, &old, 1);
        return code;
    }
    int code = deploy_destroy(command, &old, 1);
    unfinished_drop(r, release);
    code = code == EXIT_DONE && migrates ? r->migrate(r->user) : code;
    code = code == EXIT_DONE ? deploy_start(r, release, 1) : code;
    hangup_disarm();
    if (code == EXIT_DONE || r->superseded) {
        return code;
    }
    struct rpc_reply reply = {0};
    r->restarted = true;
    code = session_resume() ? EXIT_INTERRUPTED : code;
    command->json = false; /* the first failure is the result */
    const Fly__V1__Vm *vm = deploy_status(command, holder, &reply);
    if (vm != NULL && vm->state != FLY__V1__VM_STATE__VM_STATE_DESTROYED) {
        deploy_stop_undo(command, &old, 1);
    } else if (r->current != NULL) {
        restore(r);
    }
    rpc_reply_fini(&reply);
    return code;
}

/* After a failure: looks again, and says what runs. */
static void report_state(struct deploy_rollout *r)
{
    struct deploy_copies *copies = &r->copies;
    struct command *command = r->command;
    struct release before = copies->latest;
    const char *name = r->input->name;

    if (r->unfinished != 0) {
        before.number = r->current->number;
        (void)fly_copy_string(before.digest, sizeof before.digest, r->current->digest);
    }
    command->json = false; /* the failure is the result */
    command->session.patient = false;
    const bool listed = deploy_copies_find(copies, command, name, NULL) == EXIT_DONE;
    const size_t healthy =
        copies->count - rollout_missing(copies->copies, copies->count, &before, copies->count);
    if (!listed || copies->unobserved > 0 || (copies->count == 0 && copies->missing[0] != '\0')) {
        command_say(
            command,
            "the state of %s is unknown, because a node does not answer: see `flyrpc ps %s`", name,
            name);
    } else if (healthy > 0 && r->restarted) {
        command_say(command,
                    "the app was stopped and restarted, and runs on the previous release again: "
                    "release %u has 1 healthy replica",
                    before.number);
    } else if (healthy > 0) {
        command_say(
            command,
            "the app still runs on the previous release: release %u has %zu healthy replica%s",
            before.number, healthy, healthy == 1 ? "" : "s");
    } else if (copies->count > 0) {
        command_say(command, "no replica of the previous release is healthy: see `flyrpc ps %s`",
                    name);
    } else if (r->current != NULL) {
        command_say(command, "%s is down: `flyrpc rollback %s %u` starts its last release", name,
                    name, r->current->number);
    } else {
        command_say(command, "nothing was deployed");
    }
}

/* Everything that can refuse the release while the app is still untouched. */
static int prepare(struct deploy_rollout *r, struct release *release, size_t missing,
                   struct deploy_host *host)
{
    const struct deploy_release *stored = deploy_releases_at(&r->releases, release->number);
    int code = deploy_need_scope(r->command, TOKEN_SCOPE_RUN, "run", "start replicas");

    if (code == EXIT_DONE && r->copies.count + missing > r->input->count) {
        code = deploy_need_scope(r->command, TOKEN_SCOPE_DESTROY, "destroy",
                                 "remove the old replicas");
    }
    (void)deploy_pack(r, release); /* refuses an invalid workload */
    if (code == EXIT_DONE && missing > 0) {
        code = deploy_check_volumes(r, host);
    }
    /* an unchanged release needs its files only if a second host may lack them */
    const bool uploads = missing > 0 || (stored != NULL && stored->hosts < 2 &&
                                         r->command->session.hello->n_tags > 1);
    if (code == EXIT_DONE && r->build != NULL && uploads) {
        code = r->build(r->user);
    }
    code = code == EXIT_DONE ? conflict_check_release(r, release) : code;
    /* in other cases the first launch is the check */
    if (code == EXIT_DONE && (host->holder[0] != '\0' || (r->migrate != NULL && missing > 1))) {
        code = deploy_check_capacity(r, host, missing);
    }
    if (code == EXIT_DONE && r->secrets_change && !r->allow_single_host) {
        code = deploy_keep_first(r, release, host);
    }
    return code == EXIT_DONE && host->slice != 0 ? deploy_check_host(r, host) : code;
}

/* Starts what is missing of the release, or leaves the app as it was. */
static int bring_up(struct deploy_rollout *r, struct release *release, size_t missing)
{
    struct deploy_host host = {.slice = 0};
    int code = prepare(r, release, missing, &host);
    const bool migrates = code == EXIT_DONE && missing > 0 && r->migrate != NULL;
    const bool stops_first = migrates && host.holder[0] != '\0' && deploy_host_is_full(r, &host);

    if (stops_first) {
        command_say(r->command,
                    "machine %s has no capacity to run the release command beside the app, so the "
                    "app stops first",
                    host.machine);
    } else if (migrates) {
        code = r->migrate(r->user);
    }
    code = code == EXIT_DONE && r->migrate != NULL ? conflict_check_release(r, release) : code;
    if (code == EXIT_DONE && missing > 0) {
        code = host.holder[0] != '\0' ? replace(r, release, host.holder, stops_first)
                                      : deploy_start(r, release, missing);
        r->replaced = host.holder[0] != '\0';
    }
    hangup_disarm();
    if (code == EXIT_DONE || r->superseded) {
        return r->superseded ? EXIT_TRY_AGAIN : code;
    }
    code = session_resume() ? EXIT_INTERRUPTED : code;
    if (!r->is_worker) {
        report_state(r);
    }
    /* No rollback shall find it. A concurrent deploy may have taken the same number. */
    if ((deploy_releases_at(&r->releases, release->number) == NULL ||
         release->number == r->unfinished) &&
        r->copies.latest.number != release->number) {
        deploy_releases_drop(r->command, &r->copies, 0, release->number);
    }
    return code;
}

static void put_done(struct deploy_rollout *r, const struct release *release, size_t started,
                     size_t ended)
{
    char text[64];
    char address[DEPLOY_ADDRESS_SIZE] = "";
    const char *name = r->input->name;

    for (size_t i = 0; i < r->copies.count && address[0] == '\0'; i++) {
        if (!r->copies.copies[i].ends) {
            deploy_address(r->command, r->copies.copies[i].id, address);
        }
    }
    const int64_t passed_ms = fly_clock_boot_ms() - r->since_ms;
    if (r->command->json) {
        command_put_json(json_pack("{s:s,s:i,s:s?,s:i,s:i,s:I}", "name", name, "release",
                                   (int)release->number, "url", address[0] != '\0' ? address : NULL,
                                   "started", (int)started, "ended", (int)ended, "elapsed_ms",
                                   (json_int_t)passed_ms));
        return;
    }
    command_put_line("name", name);
    (void)snprintf(text, sizeof text, "%u, %s after %lld ms", release->number,
                   started + ended > 0 ? "live" : "unchanged", (long long)passed_ms);
    command_put_line("release", text);
    command_put_line("address", address[0] != '\0' ? address : "none: the app serves no requests");
    (void)snprintf(text, sizeof text, "flyrpc ps %.40s", name);
    command_put_line("replicas", text);
}

/* Hosts keep the last ones of what they ran; of all hosts together there may be more. */
static void drop_old(struct deploy_rollout *r, const struct release *release)
{
    const struct deploy_releases *old = &r->releases;
    struct retention retention = {0};

    unfinished_drop(r, release);
    (void)retention_keeps(&retention, r->of.made_of);
    for (size_t i = 0; i < old->count; i++) {
        const struct deploy_release *one = &old->list[i];
        if (one->number < release->number && one->number != r->unfinished &&
            !retention_keeps(&retention, one->made_of)) {
            deploy_releases_drop(r->command, &r->copies, 0, one->number);
        }
    }
}

/* Says why replicas start that the user may not expect. */
static void announce(const struct deploy_rollout *r)
{
    const struct deploy_copies *copies = &r->copies;

    if (copies->unobserved > 0) {
        command_say(r->command,
                    "%zu of %zu replicas cannot be observed, because their host is unreachable",
                    copies->unobserved, copies->count);
    } else if (copies->count > 0 && copies->stopped == copies->count) {
        command_say(r->command, "%s is stopped, and this command starts it", r->input->name);
    }
}

int deploy_rollout_run(struct deploy_rollout *r)
{
    char text[RELEASE_DIGEST_SIZE];
    struct deploy_copies *copies = &r->copies;
    const size_t wanted = r->input->count;
    const bool alone = r->input->program.workload.n_volumes > 0;
    int code = EXIT_DONE;

    if (alone && wanted > 1) {
        command_usage(
            "%s has a volume and is limited to one replica: replicas cannot share a volume",
            r->input->name);
    }
    if (alone && r->failover_s != 0) {
        command_usage("%s has a volume, which cannot move to another host: use 'flyrpc deploy "
                      "--failover off'",
                      r->input->name);
    }
    r->command->session.patient = true; /* to give up now may leave copies of two releases */
    digest(r, text);
    struct release release =
        rollout_release(copies->copies, copies->count, text,
                        r->releases.count > 0 ? r->releases.list[0].number : 0);
    const size_t missing = rollout_missing(copies->copies, copies->count, &release, wanted);
    announce(r);
    hangup_arm();
    code = bring_up(r, &release, missing);
    if (code != EXIT_DONE) {
        return code;
    }
    if (missing > 0) {
        code = deploy_copies_find(copies, r->command, r->input->name, NULL);
    }
    const size_t ends = rollout_end(copies->copies, copies->count, &release, wanted);
    if (code == EXIT_DONE && ends == 0 && copies->count > wanted &&
        release_compare(&copies->latest, &release) == 0 &&
        rollout_missing(copies->copies, copies->count, &release, wanted) > 0) {
        return command_fail_text(r->command,
                                 "the new replicas did not stay healthy, so the old ones were not "
                                 "stopped: see `flyrpc ps`, and deploy again");
    }
    code = code == EXIT_DONE
               ? deploy_retire(r->command, copies->copies, copies->count, &r->previous.workload)
               : code;
    if (code == EXIT_DONE && release_compare(&copies->latest, &release) <= 0) { /* else another's */
        code = deploy_cron_plan(r->command, copies->subject, r->input->name,
                                &r->input->program.variables);
        if (code != EXIT_DONE) {
            command_say(
                r->command,
                "the app is running, but its [cron] schedules were not updated: deploy again");
        }
    }
    if (code == EXIT_DONE) {
        drop_old(r, &release);
        deploy_keep(r, &release);
        put_done(r, &release, missing, ends + r->replaced);
    }
    if (copies->missing[0] != '\0') {
        command_say(r->command,
                    "slice %s does not answer: the next deploy removes the replicas in that slice",
                    copies->missing);
        code = code == EXIT_DONE ? EXIT_TRY_AGAIN : code;
    }
    return code;
}
