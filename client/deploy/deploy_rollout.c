#include "client/deploy/deploy_rollout.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/print.h"
#include "client/command/vm/launch_wait.h"
#include "client/deploy/deploy_cron.h"
#include "client/deploy/deploy_keep.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/id.h"
#include "proto/model/failover.h"

enum {
    WAIT_MS = 60000,
    INSTALL_MS = 600000, /* with packages from the internet */
    HASH_MEMORY = 8 << 20,
};

int deploy_rollout_look(struct deploy_rollout *r)
{
    struct deploy_copies *copies = &r->copies;
    const char *name = r->input->name;
    int code = deploy_copies_find(copies, r->command, name, true);

    if (code == EXIT_DONE && copies->foreign[0] != '\0') {
        command_usage("VM %s has the name %s, and your deploys did not make it: destroy it, or "
                      "choose another --name",
                      copies->foreign, name);
    }
    return code == EXIT_DONE ? deploy_releases_find(&r->releases, r->command, name) : code;
}

void deploy_rollout_like(struct deploy_rollout *r, const struct deploy_release *release)
{
    struct launch_input *input = r->input;

    r->of = *release;
    input->program.arch = r->of.arch[0] != '\0' ? r->of.arch : NULL;
    (void)snprintf(input->region, sizeof input->region, "%s", r->of.region);
}

int deploy_rollout_latest(struct deploy_rollout *r)
{
    struct launch_input *input = r->input;
    const struct deploy_copies *copies = &r->copies;
    int code = deploy_rollout_look(r);

    if (code != EXIT_DONE) {
        return code;
    }
    const bool lost = copies->latest.number == 0 && r->releases.count > 0; /* all its copies */
    if (copies->latest.number == 0 && !lost) {
        return command_fail_text(r->command, "no such app runs: `flyrpc apps` lists them, and "
                                             "`flyrpc deploy` starts one");
    }
    const struct deploy_release *latest =
        lost ? &r->releases.list[0] : deploy_releases_at(&r->releases, copies->latest.number);
    if (latest == NULL) {
        if (r->releases.missing[0] != '\0') {
            command_say(r->command, "%s has its release, and does not answer", r->releases.missing);
            return EXIT_TRY_AGAIN;
        }
        return command_fail_text(r->command, "its hosts did not keep its release, which an older "
                                             "flyrpc made: deploy it again");
    }
    deploy_rollout_like(r, latest);
    input->count = lost ? 1 : (uint32_t)copies->latest_count;
    input->cores = lost ? latest->cores : copies->cores;
    r->failover_s = copies->failover_s;
    input->memory = "";
    input->memory_bytes = lost ? latest->memory_bytes : copies->memory_bytes;
    return deploy_release_read(&input->program, r->command, input->name, latest->number,
                               DEPLOY_READ_ALL);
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

/* What runs, with the release that it is: hosts keep that. */
static struct fly_bytes pack(struct deploy_rollout *r, struct release *release)
{
    static Fly__V1__Release of;
    struct launch_input *input = r->input;

    fly__v1__release__init(&of);
    of.app = (char *)(uintptr_t)input->name;
    of.number = release->number;
    of.digest = release->digest;
    of.time_ms = session_wall_ms(&r->command->session);
    of.source = r->of.source;
    of.made_of = (ProtobufCBinaryData){sizeof r->of.made_of, r->of.made_of};
    of.region = input->region;
    of.arch = (char *)(uintptr_t)(input->program.arch != NULL ? input->program.arch : "");
    of.address = r->of.address;
    of.branch = r->of.branch;
    of.cores = input->cores;
    of.memory_bytes = input->memory_bytes;
    input->program.workload.release = &of;
    return program_bytes(&input->program);
}

static int fail(struct deploy_rollout *r, struct launching_result *result)
{
    struct command *command = r->command;
    struct failure *failure = &result->failure;

    command_explain_old(command, failure);
    if (failure->reason == FLY__V1__REASON__REASON_FOLDER_MISSING) {
        (void)snprintf(failure->message, sizeof failure->message,
                       "no host with room has the files of this release");
        (void)snprintf(failure->hint, sizeof failure->hint, "deploy them again");
    }
    return result->end == OUTCOME_UNKNOWN ? command_fail_as(command, failure, EXIT_TRY_AGAIN)
                                          : command_fail(command, failure);
}

/* What came of the launches: one for each machine, and one for the rest. */
struct begun {
    struct launching_result *results;
    size_t count;
};

static struct launching_result *add(struct begun *begun)
{
    begun->results = reallocarray(begun->results, begun->count + 1, sizeof begun->results[0]);
    FLY_CHECK(begun->results != NULL);
    return &begun->results[begun->count++];
}

/* Each on a machine of its own, as long as there are any with room. */
static int launch(struct deploy_rollout *r, struct release *release, size_t missing,
                  struct begun *begun)
{
    struct launch_input *input = r->input;
    const struct fly_bytes workload = pack(r, release);
    bool apart = missing > 1 || r->copies.latest_count > 0;
    char label[RELEASE_LABEL_SIZE];

    release_label(release, label);
    (void)snprintf(input->labels, sizeof input->labels,
                   r->failover_s != 0 ? "%s," FAILOVER_LABEL "%u" : "%s", label, r->failover_s);
    while (missing > 0) {
        struct launching_spec spec = launch_spec(input, r->command, workload);
        spec.count = apart ? 1 : (uint32_t)missing;
        spec.not_with = apart ? label : NULL;
        struct launching_result *result = add(begun);
        program_launch(&input->program, r->command, &spec, result);
        if (apart && result->end == OUTCOME_NOT_DONE) { /* beside the others, or it says why */
            launching_result_fini(result);
            begun->count--;
            apart = false;
        } else if (result->end != OUTCOME_OK) {
            return fail(r, result);
        } else {
            missing -= spec.count;
        }
    }
    return EXIT_DONE;
}

/* Until it is well. */
static int wait_for_copy(struct deploy_rollout *r, const Fly__V1__Vm *vm)
{
    struct command *command = r->command;
    const int64_t given_ms = command->timeout_given_ms;
    struct launch_wait wait;

    if (given_ms == 0) {
        command->timeout_given_ms = r->installs ? INSTALL_MS : WAIT_MS;
    }
    launch_wait_init(&wait, command, vm);
    launch_wait(&wait, command, 0); /* whatever building and sending took */
    if (wait.code == EXIT_TRY_AGAIN && wait.failure.status == FLY_OK) {
        wait.code = EXIT_ERROR; /* it runs, and does not answer */
    }
    command->timeout_given_ms = given_ms;
    return launch_wait_end(&wait, command);
}

/* The new copies, which are to be well; else they go, and all is as before. */
static int start(struct deploy_rollout *r, struct release *release, size_t missing)
{
    struct begun begun = {.count = 0};
    int code = launch(r, release, missing, &begun);

    for (int round = 0; round < 2; round++) { /* all are there before the first is waited for */
        for (size_t i = 0; i < begun.count; i++) {
            const struct launching_result *result = &begun.results[i];
            const bool one = result->many == NULL;
            const size_t count = result->end != OUTCOME_OK ? 0 : one ? 1 : result->many->n_vms;
            for (size_t k = 0; k < count; k++) {
                const Fly__V1__Vm *vm = one ? result->launched->vm : result->many->vms[k];
                if (round == 0 && code == EXIT_DONE) {
                    code = wait_for_copy(r, vm);
                } else if (round == 1 && code != EXIT_DONE &&
                           deploy_copies_end_one(r->command, vm->id) != EXIT_DONE) {
                    command_say(r->command,
                                "the new copy %s may run: the next deploy puts that right", vm->id);
                }
            }
        }
    }
    if (code != EXIT_DONE && deploy_releases_at(&r->releases, release->number) == NULL) {
        /* nobody shall go back to it */
        deploy_releases_drop(r->command, r->input->name, 0, release->number);
    }
    for (size_t i = 0; i < begun.count; i++) {
        launching_result_fini(&begun.results[i]);
    }
    free(begun.results);
    return code;
}

/* Two copies cannot have one disk: the old one ends first, and comes back if the new one fails. */
static int replace(struct deploy_rollout *r, struct release *release)
{
    struct deploy_copies *copies = &r->copies;
    const struct deploy_release *old = deploy_releases_at(&r->releases, copies->latest.number);
    struct release before = copies->latest;
    int code = EXIT_DONE;

    for (size_t i = 0; i < copies->count; i++) {
        copies->copies[i].ends = true;
    }
    code = deploy_copies_end(copies, r->command);
    code = code == EXIT_DONE ? start(r, release, 1) : code;
    if (code != EXIT_DONE && old != NULL) {
        variables_clear(&r->input->program.variables);
        deploy_rollout_like(r, old);
        if (deploy_release_read(&r->input->program, r->command, r->input->name, old->number,
                                DEPLOY_READ_ALL) != EXIT_DONE ||
            start(r, &before, 1) != EXIT_DONE) {
            command_say(r->command, "release %u did not come back: 'flyrpc rollback' tries again",
                        old->number);
        }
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
    command_put_line("address", address[0] != '\0' ? address : "none: it answers no requests");
    (void)snprintf(text, sizeof text, "flyrpc ps %.40s", name);
    command_put_line("copies", text);
}

/* Hosts keep the last ones of what they ran; of all hosts together there may be more. */
static void drop_old(struct deploy_rollout *r, const struct release *release)
{
    const struct deploy_releases *old = &r->releases;
    const size_t others = old->count - (deploy_releases_at(old, release->number) != NULL);

    if (others >= DEPLOY_KEPT) {
        const size_t last = DEPLOY_KEPT - 1 - (others == old->count);
        deploy_releases_drop(r->command, r->input->name, old->list[last].number, 0);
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
        command_usage("%s has a volume, and so one copy: two cannot have one disk", r->input->name);
    }
    if (alone && r->failover_s != 0) {
        command_usage("%s has a volume, which stays on its host: deploy it with --failover off",
                      r->input->name);
    }
    r->command->session.patient = true; /* to give up now may leave copies of two releases */
    digest(r, text);
    struct release release =
        rollout_release(copies->copies, copies->count, text,
                        r->releases.count > 0 ? r->releases.list[0].number : 0);
    const size_t missing = rollout_missing(copies->copies, copies->count, &release, wanted);
    if (missing > 0) {
        code = r->prepare != NULL ? r->prepare(r->user) : EXIT_DONE;
        if (code == EXIT_DONE) {
            code = alone ? replace(r, &release) : start(r, &release, missing);
        }
        if (code != EXIT_DONE) {
            command_say(r->command,
                        copies->count > 0 ? "what ran before runs on" : "nothing was deployed");
            return code;
        }
        code = deploy_copies_find(copies, r->command, r->input->name, true);
    }
    const size_t ends = rollout_end(copies->copies, copies->count, &release, wanted);
    code = code == EXIT_DONE ? deploy_copies_end(copies, r->command) : code;
    if (code == EXIT_DONE && release_compare(&copies->latest, &release) <= 0) { /* else another's */
        code = deploy_cron_plan(r->command, r->input->name, &r->input->program.variables);
        if (code != EXIT_DONE) {
            command_say(r->command, "it runs, but its [cron] is not as it says: deploy it again");
        }
    }
    if (code == EXIT_DONE) {
        drop_old(r, &release);
        put_done(r, &release, missing, ends);
        deploy_keep(r, &release, pack(r, &release));
    }
    if (copies->missing[0] != '\0') {
        command_say(r->command, "slice %s does not answer: copies there go with the next deploy",
                    copies->missing);
        code = code == EXIT_DONE ? EXIT_TRY_AGAIN : code;
    }
    return code;
}
