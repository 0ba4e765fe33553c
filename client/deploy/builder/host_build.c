#include "client/deploy/builder/host_build.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/end_hook.h"
#include "client/cli/say.h"
#include "client/cli/source_failure.h"
#include "client/deploy/builder/build_log.h"
#include "client/deploy/builder/inputs.h"
#include "client/deploy/builder/side.h"
#include "client/deploy/deploy_calls.h"
#include "client/lib/advice.h"
#include "client/lib/scratch.h"
#include "client/source/dockerfile/late_volumes.h"
#include "client/source/dockerfile/mount_targets.h"
#include "client/source/image/edge_fetch.h"
#include "client/source/image/manifest.h"
#include "client/source/image/skopeo.h"
#include "client/workload/host_arch.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/json_member.h"
#include "proto/base/time.h"

#define BUILDER_MEMORY UINT64_C(4000000000) /* unless the app's own limit is higher */

enum {
    PATH_SIZE = SCRATCH_PATH_SIZE + 32,
    OWN_DISK_BYTES = 50000000, /* all that a build writes is in the cache */
    TIDY_MS = 120000,          /* in which the ending VM trims the cache */
    KEYS_SIZE = 16384,
    REPORT_MS = 10000, /* until an edge knows why a VM has stopped */
    REPORT_PAUSE_MS = 100,
};

/* Exit codes of builder.sh. */
enum {
    LACKS_BASES = 100,
    OUT_OF_MEMORY,
    OUT_OF_DISK,
    OUT_OF_PROCESSES,
    NO_OVERLAY,
    FAILED,
    OUTPUT_DENIED
};

static char fly_builder_script[] = {
#embed "builder.sh" suffix(, )
    '\0'};

struct job {
    const struct builder_request *request;
    const struct dockerfile_build *build;
    struct fly_error *error;
    struct builder builder;
    struct builder_inputs inputs;
    struct launch_input vm_input;
    struct side_vm vm;
    int64_t deadline_ms;
    char directory[SCRATCH_PATH_SIZE];
    char image[PATH_SIZE];
    struct job *earlier;
};

static struct job *jobs; /* their directories are removed at exit */

static void remove_directories(void)
{
    for (const struct job *job = jobs; job != NULL; job = job->earlier) {
        scratch_remove(job->directory);
    }
}

static int64_t timeout_of(const struct job *job)
{
    const int64_t given_ms = job->request->options->timeout_ms;

    return given_ms != 0 ? given_ms : BUILDER_TIMEOUT_MS;
}

/* The directory of a clone or an upload has a temporary name. */
static const char *shown_file(const struct job *job)
{
    const struct dockerfile_build *build = job->build;
    const size_t size = strlen(build->context);

    return build->cloned && strncmp(build->file, build->context, size) == 0 &&
                   build->file[size] == '/'
               ? build->file + size + 1
               : build->file;
}

/* --- the VM --- */

static void describe_vm(struct job *job)
{
    static char *words[] = {"sh", "-c", fly_builder_script, "sh", "hold", NULL};
    const uint64_t app_memory = job->request->app->memory_bytes;
    struct launch_input *input = &job->vm_input;
    Fly__V1__Workload *workload = &input->program.workload;
    char any[] = "any";

    program_init(&input->program);
    input->program.given = true;
    input->program.arch = job->builder.arch;
    command_region_list(any, input->region);
    input->candidates = job->builder.hosts;
    input->memory = "";
    input->memory_bytes = app_memory > BUILDER_MEMORY ? app_memory : BUILDER_MEMORY;
    input->cores = 1;
    input->reserved = (struct reservation){0, VM_SIZE_RESERVED};
    workload->builder = true;
    workload->remove = true;
    workload->command = words;
    workload->n_command = FLY_ARRAY_COUNT(words) - 1;
    workload->disk_bytes = OWN_DISK_BYTES;
    workload->stop_timeout_ms = TIDY_MS;
    workload->ttl_s = (uint32_t)(timeout_of(job) / 1000);
}

/* Without the image, the host's own buildah builds if it can. */
static enum fly_status take_builder_image(struct job *job)
{
    struct program *program = &job->vm_input.program;
    const char *name = job->builder.image;
    struct fly_error why = {0};

    if (name[0] == '\0') {
        return FLY_OK;
    }
    if (image_read_registry(&program->image, name, job->builder.arch, (struct image_live){0},
                            &why) == FLY_OK) {
        program->image_from = name;
        program->workload.image = program_describe_image(program);
        program->workload.image->user = program->workload.image->folder = (char *)(uintptr_t) "";
        return FLY_OK;
    }
    command_say(job->request->command, "the builder image %s %s", name, why.text);
    image_fini(&program->image);
    job->builder.image[0] = '\0';
    return job->builder.version != 0
               ? FLY_OK
               : fly_error_set(job->error, FLY_FAILED_PRECONDITION,
                               "%.100s needs the builder image, because the host %s has no buildah "
                               "that can read it: install a newer one there, or set the host's "
                               "builder to an image in your own registry",
                               shown_file(job), job->builder.hosts.names[0]);
}

static _Noreturn void give_up(struct job *job, int code)
{
    struct command *command = job->request->command;

    deploy_side_close(command, &job->vm);
    exit(command_end(command, code));
}

/* Runs a step of builder.sh with two optional arguments, and returns its exit code. The step's
 * output replaces the job's image. Closes `input`, which may be -1. */
static int run_step(struct job *job, const char *step, const char *first, const char *second,
                    int input)
{
    const char *const words[] = {"sh", "-c", fly_builder_script, "sh", step, first, second, NULL};
    const int output = open(job->image, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    const int ended = output >= 0 ? deploy_side_exec(job->request->command, job->vm.id,
                                                     (char *const *)(uintptr_t)words, input, output)
                                  : EXIT_ERROR;

    if (output >= 0) {
        (void)close(output);
    }
    if (input >= 0) {
        (void)close(input);
    }
    if (ended == EXIT_INTERRUPTED || session_interrupted()) {
        give_up(job, EXIT_INTERRUPTED);
    }
    return ended;
}

/* A host that is short of memory kills the whole VM, so builder.sh cannot report that. */
static bool was_evicted(const struct job *job)
{
    const int64_t until_ms = fly_clock_boot_ms() + REPORT_MS;
    bool evicted = false;
    bool runs = false;

    do {
        struct rpc_reply reply = {0};
        const Fly__V1__Vm *vm = deploy_status(job->request->command, job->vm.id, &reply);
        evicted = vm != NULL && vm->reason == FLY__V1__VM_REASON__VM_REASON_HOST_MEMORY;
        runs = vm != NULL && vm->state == FLY__V1__VM_STATE__VM_STATE_STARTED;
        rpc_reply_fini(&reply);
    } while (runs && !evicted && fly_clock_boot_ms() < until_ms && session_pause(REPORT_PAUSE_MS));
    return evicted;
}

static enum fly_status explain(const struct job *job, int ended)
{
    char limit[FLY_TIME_TEXT_SIZE];
    char cause[FLY_ERROR_TEXT_SIZE] = "";
    const bool cut_off = ended < OUT_OF_MEMORY || ended > OUTPUT_DENIED;

    if (cut_off && fly_clock_boot_ms() >= job->deadline_ms) {
        (void)snprintf(cause, sizeof cause, "; it reached its time limit of %jd s: see %s",
                       (intmax_t)(timeout_of(job) / 1000), ADVISE_SETTING("build-timeout", NULL));
    } else if (cut_off && was_evicted(job)) {
        (void)fly_copy_string(cause, sizeof cause,
                              "; it was killed because the host ran out of memory");
    } else if (ended == OUT_OF_MEMORY || ended == 128 + SIGKILL) {
        fly_size_format(job->vm_input.memory_bytes, limit);
        (void)snprintf(
            cause, sizeof cause,
            "; it was killed, probably at its memory limit of %s: raise the limit with %s", limit,
            ADVISE_SETTING("memory", "shared:SIZE"));
    } else if (ended == OUTPUT_DENIED) {
        (void)fly_copy_string(
            cause, sizeof cause,
            "; without crun, only root can open /dev/stdout, /dev/stderr and logs "
            "that link to them: write >&2, or move the step above USER");
    } else if (ended >= OUT_OF_DISK && ended <= NO_OVERLAY) {
        (void)fly_copy_string(
            cause, sizeof cause,
            ended == OUT_OF_DISK
                ? "; little is left of the disk space that the host gives to builds"
            : ended == OUT_OF_PROCESSES ? "; it reached its limit of processes"
                                        : "; buildah cannot open its overlay store: run 'modprobe "
                                          "overlay' on the host, which needs Linux 5.19");
    }
    return fly_error_set(job->error, FLY_FAILED_PRECONDITION,
                         "%.80s could not be built on the host %.40s: nothing was changed%.150s",
                         shown_file(job), job->vm.machine, cause);
}

/* --- base images --- */

/* If this computer cannot ask the registry at all, buildah tries without a login. */
static enum fly_status send_base(struct job *job, const char *key, const json_t *base)
{
    struct command *command = job->request->command;
    const char *name = fly_json_text(base, "name");
    struct fly_error why = {0};
    struct skopeo skopeo;
    char path[PATH_SIZE];

    (void)snprintf(path, sizeof path, "%s/base", job->directory);
    command_step(command, "pull_image", name, "pulling %s", name);
    skopeo_init(&skopeo, name);
    if (skopeo_save(&skopeo, fly_json_text(base, "source"), job->builder.arch, path, &why) !=
        FLY_OK) {
        if (session_interrupted()) {
            give_up(job, EXIT_INTERRUPTED);
        }
        source_failure_note();
        if (job->build->pull ||
            (skopeo.fault != SKOPEO_MISSING && skopeo.fault != SKOPEO_UNREACHABLE)) {
            return fly_error_set(job->error, FLY_FAILED_PRECONDITION, "%.80s %.235s", name,
                                 why.text);
        }
        command_say(command, "%s, so the host pulls %s without a login",
                    skopeo.fault == SKOPEO_MISSING ? "skopeo is not installed"
                                                   : "the registry is unreachable from here",
                    name);
        return FLY_OK;
    }
    const int archive = inputs_pack_directory(path, job->error);
    if (archive < 0) {
        return job->error->status;
    }
    const int ended = run_step(job, "load", key, fly_json_text(base, "tag"), archive);
    return ended == 0 ? FLY_OK : explain(job, ended);
}

/* The first step has written the keys of those that the cache lacks. */
static enum fly_status send_bases(struct job *job)
{
    static char keys[KEYS_SIZE];
    const int answer = open(job->image, O_RDONLY | O_CLOEXEC);
    const ssize_t size = answer >= 0 ? read(answer, keys, sizeof keys - 1) : 0;
    enum fly_status status = FLY_OK;
    const char *key = NULL;
    const json_t *base = NULL;

    if (answer >= 0) {
        (void)close(answer);
    }
    keys[size > 0 ? size : 0] = '\0';
    json_object_foreach(job->inputs.bases, key, base)
    {
        status = status == FLY_OK && strstr(keys, key) != NULL ? send_base(job, key, base) : status;
    }
    return status;
}

/* --- the build --- */

/* Closes `archive`. */
static enum fly_status run_in_vm(struct job *job, int archive)
{
    struct command *command = job->request->command;
    enum fly_status status = FLY_OK;

    job->deadline_ms = fly_clock_boot_ms() + timeout_of(job) / 1000 * 1000;
    const int code = deploy_side_open(command, &job->vm_input, &job->vm);
    if (code != EXIT_DONE) {
        give_up(job, code);
    }
    command_step(command, "build", NULL, "building on the host %s%s%s", job->vm.machine,
                 job->builder.image[0] != '\0' ? " with " : "", job->builder.image);
    int ended = run_step(job, "start", NULL, NULL, archive);
    if (ended == LACKS_BASES) {
        status = send_bases(job);
        ended = status == FLY_OK ? run_step(job, "build", NULL, NULL, -1) : 0;
    }
    status = ended != 0 ? explain(job, ended) : status;
    deploy_side_close(command, &job->vm);
    return status;
}

static enum fly_status build_on_host(struct job *job, const char *text,
                                     const Fly__V1__Workload *live)
{
    struct dockerfile_feature found;

    if (dockerfile_find_local_image(text, &found)) {
        return fly_error_set(job->error, FLY_INVALID_ARGUMENT,
                             "%.100s:%u: a host builds only from registry images, and '%s' names a "
                             "local one",
                             shown_file(job), found.line, found.name);
    }
    describe_vm(job);
    edge_fetch_allow(&job->request->command->session);
    if (take_builder_image(job) != FLY_OK) {
        return job->error->status;
    }
    char *adapted =
        job->builder.image[0] == '\0' ? dockerfile_adapt(text, job->builder.version, &found) : NULL;
    adapted = late_volumes_adapt(adapted, job->builder.version, job->build->target);
    job->inputs = (struct builder_inputs){.build = job->build,
                                          .text = adapted != NULL ? adapted : text,
                                          .arch = job->builder.arch,
                                          .untrusted = job->request->isolated,
                                          .live = live != NULL ? live->image : NULL};
    const int archive = inputs_pack(&job->inputs, job->directory, job->error);
    free(adapted);
    const enum fly_status status = archive >= 0 ? run_in_vm(job, archive) : job->error->status;
    json_decref(job->inputs.bases);
    image_fini(&job->vm_input.program.image);
    return status;
}

/* The job lasts until the process ends. NULL: `error` says why. */
static struct job *begin_job(struct fly_error *error)
{
    struct job *job = deploy_allocate(sizeof *job);

    if (!scratch_folder(job->directory)) {
        (void)fly_error_set(error, FLY_UNAVAILABLE,
                            "cannot create a temporary directory: %s; set $TMPDIR to a directory "
                            "with free space",
                            strerror(errno));
        return NULL;
    }
    FLY_CHECK(jobs != NULL || atexit(remove_directories) == 0);
    (void)snprintf(job->image, sizeof job->image, "%s/image.tar", job->directory);
    job->error = error;
    job->earlier = jobs;
    jobs = job;
    return job;
}

static const char *build_locally(const struct builder_request *request,
                                 const struct dockerfile_build *build, struct fly_error *error)
{
    struct dockerfile_build local = *build;

    if (request->options->timeout_ms != 0) {
        command_note(request->command, "--build-timeout is ignored: it limits builds on a host");
    }
    local.arch = request->any_arch       ? image_own_arch()
                 : request->arch != NULL ? request->arch
                                         : host_arch_find(request->command);
    local.relay = build_log_is_wanted() ? build_log_relay : NULL;
    const char *image = dockerfile_build(&local, error);
    if (image != NULL) {
        build_log_forget();
    }
    return image;
}

const char *builder_build(const struct builder_request *request,
                          const struct dockerfile_build *build, const Fly__V1__Workload *live,
                          struct fly_error *error)
{
    const struct builder_options *options = request->options;
    char *text = dockerfile_read(build, error);
    const char *image = NULL;
    struct builder builder;

    if (text == NULL) {
        return NULL;
    }
    builder_choose(request, text, &builder);
    struct job *job = builder.place == BUILDER_HOST ? begin_job(error) : NULL;
    if (job != NULL) {
        job->request = request;
        job->build = build;
        job->builder = builder;
        image = build_on_host(job, text, live) == FLY_OK ? job->image : NULL;
        image_allow_file(image);
    } else if (builder.place == BUILDER_LOCAL) {
        image = build_locally(request, build, error);
    } else if (builder.place == BUILDER_NOWHERE && !request->isolated &&
               options->place != BUILDER_HOST) {
        command_say(request->command, "no host can build the image, because %s", builder.reason);
        image = build_locally(request, build, error); /* it says what this computer lacks */
    } else if (builder.place == BUILDER_NOWHERE) {
        (void)fly_error_set(error, FLY_FAILED_PRECONDITION,
                            "no host can build the image, because %.280s", builder.reason);
    }
    /* Callers end with a usage error, which would record no failed first deploy. */
    if (image == NULL && (builder.place != BUILDER_NOWHERE || build_log_text().len > 0) &&
        error->status == FLY_FAILED_PRECONDITION && !session_interrupted()) {
        end_hook_run(EXIT_ERROR);
    } else if (image == NULL && session_interrupted()) {
        end_hook_run(EXIT_INTERRUPTED);
    }
    free(text);
    return image;
}

json_t *builder_plan(const struct builder_request *request, const struct dockerfile_build *build)
{
    struct fly_error ignored = {0};
    char *text = dockerfile_read(build, &ignored);
    struct builder builder;

    if (text == NULL) {
        return NULL;
    }
    builder_choose(request, text, &builder);
    free(text);
    if (builder.place == BUILDER_NOWHERE && request->isolated) {
        command_usage("no host can build the image, because %s", builder.reason);
    }
    return builder_describe(&builder);
}
