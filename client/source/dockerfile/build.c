#include "client/source/dockerfile/build.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "client/lib/scratch.h"
#include "client/source/detect/app.h"
#include "client/source/dockerfile/build_args.h"
#include "client/source/dockerfile/cache_keys.h"
#include "client/source/dockerfile/features.h"
#include "client/source/dockerfile/late_volumes.h"
#include "client/source/dockerfile/mount_targets.h"
#include "client/source/dockerfile/store.h"
#include "client/source/dockerfile/triggers.h"
#include "client/source/files/context.h"
#include "client/source/files/tool.h"
#include "client/source/image/image.h"
#include "client/source/image/login.h"
#include "client/source/image/reference.h"
#include "client/source/toml/toml.h"
#include "proto/base/check.h"
#include "proto/base/file.h"
#include "proto/base/small_file.h"

enum { PATH_SIZE = SCRATCH_PATH_SIZE + 64 };

struct job {
    const struct dockerfile_build *build;
    struct fly_error *error;
    bool docker;
    char directory[SCRATCH_PATH_SIZE]; /* for temporary files */
    char context[PATH_SIZE];
    char file[PATH_SIZE];
    char image[PATH_SIZE];
    struct build_store store;
    struct build_args args;
    struct job *earlier;
};

static struct job *jobs; /* their directories are removed at exit */

static void remove_directories(void)
{
    for (const struct job *job = jobs; job != NULL; job = job->earlier) {
        scratch_remove(job->directory);
    }
}

/* The caller frees the text. NULL: see errno. */
static char *read_text(const char *path)
{
    return fly_file_load(AT_FDCWD, path, FILE_FOLLOW, APP_FILE_MAX - 1, NULL);
}

char *dockerfile_read(const struct dockerfile_build *build, struct fly_error *error)
{
    char *text = build->text != NULL ? strdup(build->text) : read_text(build->file);

    if (text == NULL) {
        (void)fly_error_set(error, FLY_INVALID_ARGUMENT, "%.200s: %s", build->file,
                            strerror(errno));
    }
    return text;
}

static enum fly_status write_text(struct job *job, const char *name, const char *first,
                                  const char *second)
{
    char path[PATH_SIZE];

    (void)snprintf(path, sizeof path, "%s/%s", job->directory, name);
    FILE *file = fopen(path, "we");
    const bool written = file != NULL && fputs(first, file) >= 0 && fputs(second, file) >= 0;
    if (file == NULL || fclose(file) != 0 || !written) {
        return fly_error_set(job->error, FLY_UNAVAILABLE, "cannot write %.200s: %s", path,
                             strerror(errno));
    }
    return FLY_OK;
}

/* 128 for buildah 1.28; 0: it is not installed. */
static unsigned find_buildah(void)
{
    const char *const argv[] = {"buildah", "--version", NULL};
    static char line[128];

    if (line[0] == '\0') {
        tool_ask_line(argv, line, sizeof line);
    }
    return dockerfile_parse_version(line);
}

static bool docker_works(void)
{
    const char *const argv[] = {"docker", "version", NULL}; /* fails without a daemon */
    FILE *output = tool_ask(argv);

    if (output != NULL) {
        (void)fclose(output);
    }
    return output != NULL;
}

bool dockerfile_can_build(const char *text)
{
    const unsigned version = find_buildah();
    struct dockerfile_feature lack;
    char *adapted = version != 0 ? dockerfile_adapt(text, version, &lack) : NULL;
    const bool fits = adapted != NULL;

    free(adapted);
    return fits || docker_works();
}

/* May replace the text with one that this buildah understands. */
static enum fly_status choose_builder(struct job *job, char **text)
{
    const unsigned version = find_buildah();
    struct dockerfile_feature feature = {.line = 0};
    const char *remedy = "rewrite the instruction";

    job->docker = version == 0 || dockerfile_find_unsupported(*text, version, &feature);
    if (!job->docker && version < MOUNT_TARGETS_SINCE) {
        char *resolved = mount_targets_resolve(*text, &feature);
        job->docker = resolved == NULL;
        remedy = "write an absolute target, or a WORKDIR without variables";
        if (resolved != NULL) {
            free(*text);
            *text = resolved;
        }
    }
    if (job->docker && docker_works()) {
        FLY_CHECK(version == 0 || setenv("DOCKER_BUILDKIT", "1", 1) == 0);
        return FLY_OK;
    }
    if (version == 0) {
        return fly_error_set(job->error, FLY_FAILED_PRECONDITION,
                             "building %.200s requires buildah or a running Docker: apt install "
                             "buildah",
                             job->build->file);
    }
    if (job->docker) {
        return fly_error_set(job->error, FLY_FAILED_PRECONDITION,
                             "%.120s:%u: buildah %u.%u does not support %s, and Docker is not "
                             "available: start Docker, or %s",
                             job->build->file, feature.line, version / 100, version % 100,
                             feature.name, remedy);
    }
    *text = late_volumes_adapt(*text, version, job->build->target);
    return FLY_OK;
}

/* The registries.conf that buildah would read. The caller frees the text. NULL: there is none. */
static char *read_registries(void)
{
    const char *chosen = getenv("CONTAINERS_REGISTRIES_CONF");
    const char *home = getenv("HOME");
    char path[PATH_SIZE];

    if (chosen != NULL && chosen[0] != '\0') {
        return read_text(chosen);
    }
    (void)snprintf(path, sizeof path, "%s/.config/containers/registries.conf",
                   home != NULL ? home : "");
    return read_text(access(path, F_OK) == 0 ? path : "/etc/containers/registries.conf");
}

/* As in Docker, a registry on loopback needs no TLS. `settings` has the user's, which prevail. */
static void put_local_registries(FILE *out, const char *dockerfile, const char *settings)
{
    static const char separators[] = " \t\r\n=,\"'";
    json_t *hosts = json_object();
    char host[REFERENCE_SIZE];

    for (const char *at = dockerfile; *at != '\0'; at += strcspn(at, separators)) {
        at += strspn(at, separators);
        const size_t size = strspn(at, "localhst0123456789.:");
        (void)snprintf(host, sizeof host, "%.*s", (int)size, at);
        const char *port = strchr(host, ':');
        if (at[size] == '/' && port != NULL && port[1] != '\0' &&
            port[1 + strspn(port + 1, "0123456789")] == '\0' && reference_is_loopback(host) &&
            strstr(settings, host) == NULL && json_object_get(hosts, host) == NULL) {
            (void)json_object_set_new(hosts, host, json_true());
            (void)fprintf(out, "\n[[registry]]\nlocation = \"%s\"\ninsecure = true\n", host);
        }
    }
    json_decref(hosts);
}

/* Docker resolves "golang:1.22" at Docker Hub. Debian gives buildah no registry for short names, so
 * the build uses the user's settings plus that default. */
static enum fly_status write_registries(struct job *job, const char *dockerfile)
{
    char *text = read_registries();
    struct fly_error ignored = {0};
    struct toml toml;
    bool configured = false;
    bool older_format = false;
    char *all = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&all, &size);

    FLY_CHECK(out != NULL);
    if (text != NULL && toml_read(&toml, text, &ignored) == FLY_OK) {
        older_format = json_object_get(toml.root, "registries") != NULL;
        configured = json_object_get(toml.root, "unqualified-search-registries") != NULL;
        toml_fini(&toml);
    }
    (void)fputs(text != NULL ? text : "", out);
    if (!older_format && !job->build->cloned) {
        put_local_registries(out, dockerfile, text != NULL ? text : "");
    }
    FLY_CHECK(fclose(out) == 0);
    const enum fly_status status = write_text(
        job, "registries.conf",
        configured || older_format ? "" : "unqualified-search-registries = [\"docker.io\"]\n", all);
    free(all);
    free(text);
    return status;
}

/* buildah looks for any image name in its store first, so a repository gets a store of its own,
 * which also caches the steps for the next deploy. */
static enum fly_status choose_store(struct job *job)
{
    return build_store_choose(&job->store, job->build->cloned ? job->build->name : NULL,
                              job->error);
}

/* An ARG, or an ONBUILD instruction of a base image, can name an image too. So buildah itself must
 * reject local files: it gets the user's signature policy with that addition. */
static enum fly_status write_policy(struct job *job)
{
    const char *home = getenv("HOME");
    char path[PATH_SIZE];
    char store[PATH_MAX + 2];
    json_error_t cause;

    (void)snprintf(path, sizeof path, "%s/.config/containers/policy.json",
                   home != NULL ? home : "");
    const char *own = access(path, F_OK) == 0 ? path : "/etc/containers/policy.json";
    json_t *policy = json_load_file(own, 0, &cause);
    if (policy == NULL) {
        return fly_error_set(job->error, FLY_FAILED_PRECONDITION, "%.100s: %.120s", own,
                             cause.text);
    }
    json_t *transports = json_object();
    (void)json_object_update(transports, json_object_get(policy, "transports"));
    for (const char *const *name = dockerfile_local_transports; *name != NULL; name++) {
        (void)json_object_set_new(transports, *name,
                                  json_pack("{s:[{s:s}]}", "", "type", "reject"));
    }
    (void)snprintf(store, sizeof store, "[%s]",
                   job->store.root); /* buildah keeps each step there */
    (void)json_object_set_new(json_object_get(transports, "containers-storage"), store,
                              json_pack("[{s:s}]", "type", "insecureAcceptAnything"));
    (void)json_object_set_new(policy, "transports", transports);
    char *text = json_dumps(policy, 0);
    FLY_CHECK(text != NULL);
    const enum fly_status status = write_text(job, "policy.json", text, "");
    free(text);
    json_decref(policy);
    return status;
}

static enum fly_status refuse_local_image(const struct job *job, const char *text)
{
    struct dockerfile_feature found;

    return job->build->cloned && dockerfile_find_local_image(text, &found)
               ? fly_error_set(job->error, FLY_INVALID_ARGUMENT,
                               "%.100s:%u: a repository can name only registry images, and '%s' "
                               "reads this computer: deploy from a local clone",
                               job->build->file, found.line, found.name)
               : FLY_OK;
}

/* The builder gets a filtered copy and an empty ignore file, because builders differ in which
 * ignore files they read and in how they match patterns. */
static enum fly_status prepare_context(struct job *job, const char *text)
{
    const struct dockerfile_build *build = job->build;
    struct context context = {.root = build->context,
                              .dockerfile = build->file,
                              .ignorefile = build->ignorefile,
                              .withheld = json_incref(build->withheld)};
    enum fly_status status = build->files != NULL ? FLY_OK : context_load(&context, job->error);

    (void)snprintf(job->file, sizeof job->file, "%s/Dockerfile", job->directory);
    (void)snprintf(job->context, sizeof job->context, "%s", build->context);
    if (status == FLY_OK && (build->files != NULL || context.ignore.count > 0 ||
                             json_object_size(context.withheld) > 0)) {
        (void)snprintf(job->context, sizeof job->context, "%s/context", job->directory);
        status =
            context_copy(build->files != NULL ? build->files : &context, job->context, job->error);
    }
    context_fini(&context);
    char *keyed = job->docker ? NULL : dockerfile_add_cache_keys(text, job->context, build->args);
    /* A repository's files must not choose the environment of a program on this machine. */
    job->args = (struct build_args){.given = build->args, .aliases_all = build->cloned};
    job->args.inlined = triggers_find_inlined(build, text, &job->args);
    char *aliased = build_args_declare_aliases(&job->args, keyed != NULL ? keyed : text);
    status = status == FLY_OK ? write_text(job, "Dockerfile", aliased, "") : status;
    free(aliased);
    free(keyed);
    return status == FLY_OK ? write_text(job, "Dockerfile.dockerignore", "# none\n", "") : status;
}

static void add_word(json_t *words, const char *first, const char *second, const char *third)
{
    char *word = NULL;

    FLY_CHECK(asprintf(&word, "%s%s%s", first, second, third) >= 0);
    FLY_CHECK(json_array_append_new(words, json_string_nocheck(word)) == 0);
    free(word);
}

/* As root, buildah 1.39 raises its hard limits, and fails where root may not, as in a container. */
static void keep_limit(json_t *words, const char *name, int resource, unsigned long long most)
{
    struct rlimit limit;
    char values[64];

    if (getrlimit(resource, &limit) == 0 && limit.rlim_max != RLIM_INFINITY) {
        const unsigned long long hard = limit.rlim_max < most ? limit.rlim_max : most;
        (void)snprintf(values, sizeof values, "=%llu:%llu", hard, hard);
        add_word(words, "--ulimit=", name, values);
    }
}

/* buildah 1.28 may lower its own limit of processes to this number, and then cannot raise it. */
static unsigned long long read_pid_max(void)
{
    char text[32];
    struct fly_error error;

    return small_file_read("/proc/sys/kernel/pid_max", SMALL_FILE_PUBLIC, text, sizeof text,
                           &error) == FLY_OK
               ? strtoull(text, NULL, 10)
               : ULLONG_MAX;
}

/* The caller frees the array. */
static json_t *begin_buildah(const struct job *job, const char *command)
{
    json_t *words = json_pack("[s]", "buildah");

    if (job->store.root[0] != '\0') {
        add_word(words, "--root=", job->store.root, "");
        add_word(words, "--runroot=", job->store.run_root, "");
    }
    if (job->store.overlay) {
        add_word(words, "--storage-driver=overlay", "", "");
    }
    add_word(words, command, "", "");
    return words;
}

/* The caller frees the array. */
static json_t *make_command(const struct job *job, const char *tag)
{
    const struct dockerfile_build *build = job->build;
    json_t *words = job->docker ? json_pack("[ss]", "docker", "build") : begin_buildah(job, "bud");
    json_t *options = build_args_options(&job->args);

    if (build->pull || (job->docker && build->cloned)) { /* Docker would prefer a local image */
        add_word(words, job->docker ? "--pull" : "--pull=always", "", "");
    }
    if (!job->docker) {
        add_word(words, "--isolation=chroot", "", "");
        keep_limit(words, "nofile", RLIMIT_NOFILE, ULLONG_MAX);
        keep_limit(words, "nproc", RLIMIT_NPROC, read_pid_max());
        add_word(words, "--layers", "", "");
        add_word(words, "--format=docker", "", "");
        add_word(words, "--registries-conf=", job->directory, "/registries.conf");
        add_word(words, "--ignorefile=", job->file, ".dockerignore");
    }
    if (!job->docker && build->cloned) {
        add_word(words, "--signature-policy=", job->directory, "/policy.json");
    }
    add_word(words, "--file=", job->file, "");
    add_word(words, "--tag=", tag, "");
    if (build->arch != NULL) {
        add_word(words, "--platform=linux/", build->arch, "");
    }
    if (build->no_cache) {
        add_word(words, "--no-cache", "", "");
    }
    if (build->target != NULL) {
        add_word(words, "--target=", build->target, "");
    }
    for (size_t i = 0; i < json_array_size(options); i++) {
        add_word(words, "--build-arg", "", "");
        (void)json_array_append(words, json_array_get(options, i));
    }
    json_decref(options);
    add_word(words, job->context[0] == '-' ? "./" : "", job->context, "");
    return words;
}

/* The caller frees the array. */
static json_t *make_export(const struct job *job, const char *tag)
{
    json_t *words =
        job->docker ? json_pack("[sss]", "docker", "save", "--output") : begin_buildah(job, "push");

    if (job->docker) {
        add_word(words, job->image, "", "");
        add_word(words, tag, "", "");
    } else {
        add_word(words, "--quiet", "", "");
        add_word(words, tag, "", "");
        add_word(words, "docker-archive:", job->image, "");
    }
    return words;
}

static enum fly_status run_builder(struct job *job)
{
    const struct dockerfile_build *build = job->build;
    struct login login = {.earlier = NULL};
    char tag[128];

    (void)snprintf(tag, sizeof tag, "localhost/flyrpc-%s", build->name);
    (void)snprintf(job->image, sizeof job->image, "%s/image.tar", job->directory);
    if (!job->docker) {
        (void)login_begin(&login, NULL);
    }
    const bool built =
        tool_run_words(make_command(job, tag), build_args_environment(&job->args), build->relay);
    login_end(&login);
    if (built && tool_run_words(make_export(job, tag), NULL, build->relay)) {
        return FLY_OK;
    }
    const bool emulated = build->arch != NULL && strcmp(build->arch, image_own_arch()) != 0;
    return fly_error_set(job->error, FLY_FAILED_PRECONDITION,
                         "%.120s could not be built%s%.16s: nothing was changed%s%s", build->file,
                         emulated ? " for " : "", emulated ? build->arch : "",
                         build->cloned ? "; a repository cannot use local images" : "",
                         emulated ? "; after an 'exec format error', install an "
                                    "emulator: apt install qemu-user-static"
                                  : "");
}

const char *dockerfile_build(const struct dockerfile_build *build, struct fly_error *error)
{
    char *text = dockerfile_read(build, error);
    if (text == NULL) {
        return NULL;
    }
    struct job *job = malloc(sizeof *job);
    FLY_CHECK(job != NULL);
    *job = (struct job){.build = build, .error = error, .earlier = jobs};
    if (!scratch_folder(job->directory)) {
        (void)fly_error_set(error, FLY_UNAVAILABLE,
                            "cannot create a temporary directory: %s; set $TMPDIR to a directory "
                            "with free space",
                            strerror(errno));
        free(job);
        free(text);
        return NULL;
    }
    FLY_CHECK(jobs != NULL || atexit(remove_directories) == 0);
    jobs = job;
    enum fly_status status = refuse_local_image(job, text);
    status = status == FLY_OK ? choose_builder(job, &text) : status;
    status = status == FLY_OK ? prepare_context(job, text) : status;
    status = status == FLY_OK && !job->docker ? write_registries(job, text) : status;
    status = status == FLY_OK && !job->docker ? choose_store(job) : status;
    status = status == FLY_OK && !job->docker && build->cloned ? write_policy(job) : status;
    status = status == FLY_OK ? run_builder(job) : status;
    json_decref(job->args.inlined);
    free(text);
    return status == FLY_OK ? job->image : NULL;
}
