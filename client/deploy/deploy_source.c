#include "client/deploy/deploy_source.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/app/app_parts.h"
#include "client/cli/arguments.h"
#include "client/cli/command.h"
#include "client/deploy/deploy_side.h"
#include "client/image/image.h"
#include "client/lib/scratch.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/base/program.h"
#include "proto/base/text.h"

enum { PATH_SIZE = SCRATCH_PATH_SIZE + 64, NO_PROGRAM = 127, CLONE_MEMORY = 512000000 };

static char scratch[SCRATCH_PATH_SIZE]; /* "": none yet */
static bool untrusted;                  /* a stranger wrote the source */

static void remove_scratch(void)
{
    if (scratch[0] != '\0') {
        scratch_remove(scratch);
    }
}

/* A path in a folder that goes with the process, for good. */
static char *scratch_path(const char *name)
{
    char *path = malloc(PATH_SIZE);

    FLY_CHECK(path != NULL);
    if (scratch[0] == '\0') {
        if (!scratch_folder(scratch)) {
            command_usage("cannot create a temporary directory: %s; set $TMPDIR to a directory "
                          "with free space",
                          strerror(errno));
        }
        FLY_CHECK(atexit(remove_scratch) == 0);
    }
    (void)snprintf(path, PATH_SIZE, "%s/%s", scratch, name);
    return path;
}

/* Runs a program of this machine to its end; all that it prints goes to stderr. NO_PROGRAM:
 * there is none of this name. */
static int run(const char *const *argv)
{
    posix_spawn_file_actions_t files;
    int status = 0;
    pid_t child = 0;

    FLY_CHECK(posix_spawn_file_actions_init(&files) == 0);
    FLY_CHECK(posix_spawn_file_actions_adddup2(&files, STDERR_FILENO, STDOUT_FILENO) == 0);
    const int wrong =
        posix_spawnp(&child, argv[0], &files, NULL, (char *const *)(uintptr_t)argv, environ);
    (void)posix_spawn_file_actions_destroy(&files);
    if (wrong != 0) {
        return NO_PROGRAM;
    }
    while (waitpid(child, &status, 0) < 0 && errno == EINTR) {
    }
    return WIFEXITED(status) ? WEXITSTATUS(status) : 1;
}

static bool ends_with(const char *text, const char *end)
{
    const size_t size = strlen(text);

    return size >= strlen(end) && strcmp(text + size - strlen(end), end) == 0;
}

/* "git@host:owner/shop.git", "https://…", a folder that git keeps bare. */
static bool is_repository(const char *word, const struct stat *info)
{
    char head[SCRATCH_PATH_SIZE];

    if (info != NULL) {
        (void)snprintf(head, sizeof head, "%s/HEAD", word);
        const bool has_head = access(head, F_OK) == 0;
        (void)snprintf(head, sizeof head, "%s/objects", word);
        return S_ISDIR(info->st_mode) && has_head && access(head, F_OK) == 0;
    }
    return strstr(word, "://") != NULL || ends_with(word, ".git");
}

/* Other ways than these may run a program that the address names. */
static const char protocols[] = "file:git:http:https:ssh";

/* With the user's own access. */
static const char *clone_repository(const char *word, bool here, const char *branch)
{
    char *to = scratch_path("clone");
    char *real = here ? realpath(word, NULL) : NULL;
    char from[SCRATCH_PATH_SIZE];
    char at[SCRATCH_PATH_SIZE];
    const char *const argv[] = {"git", "clone", "--quiet", "--depth", "1",
                                at,    "--",    from,      to,        NULL};

    (void)snprintf(at, sizeof at, "--%s%s", branch != NULL ? "branch=" : "single-branch",
                   branch != NULL ? branch : "");

    (void)snprintf(from, sizeof from, "%s%s", real != NULL ? "file://" : "",
                   real != NULL ? real : word);
    free(real);
    FLY_CHECK(setenv("GIT_ALLOW_PROTOCOL", protocols, 1) == 0);
    const int code = run(argv);
    if (code == NO_PROGRAM) {
        command_usage("%.200s is a git repository, but git is not installed: apt install git",
                      word);
    }
    if (code != 0) {
        command_usage("git cannot clone %.200s", word);
    }
    if (app_has(to, ".gitmodules")) { /* they may name any repository that the user can read */
        fly_program_say("git submodules are skipped: to include them, deploy from a local clone");
    }
    return to;
}

/* "shop" of /srv/shop/, https://host/me/shop.git and ghcr.io/me/shop:3@sha256:… */
static void make_name(const char *word, char out[static FLY_NAME_SIZE])
{
    size_t end = strlen(word);
    size_t size = 0;

    while (end > 0 && word[end - 1] == '/') {
        end--;
    }
    size_t begin = end;
    while (begin > 0 && strchr("/:", word[begin - 1]) == NULL) {
        begin--;
    }
    for (size_t i = begin; i < end && word[i] != '.' && word[i] != '@' && size < FLY_NAME_SIZE - 1;
         i++) {
        const unsigned char c = (unsigned char)word[i];
        if (isascii(c) && isalnum(c)) {
            out[size++] = (char)tolower(c);
        } else if (size > 0 && out[size - 1] != '-') {
            out[size++] = '-';
        }
    }
    while (size > 0 && out[size - 1] == '-') {
        size--;
    }
    out[size] = '\0';
    if (!fly_name_ok(out)) {
        (void)fly_copy_string(out, FLY_NAME_SIZE, "app");
    }
}

/* The first line that git prints, cut to out[max]; "": it says nothing. */
static void ask_git(const char *const *argv, char *out, size_t max)
{
    posix_spawn_file_actions_t files;
    int pipes[2];
    pid_t child = 0;

    out[0] = '\0';
    if (pipe2(pipes, O_CLOEXEC) != 0) {
        return;
    }
    FLY_CHECK(posix_spawn_file_actions_init(&files) == 0);
    FLY_CHECK(posix_spawn_file_actions_adddup2(&files, pipes[1], STDOUT_FILENO) == 0);
    FLY_CHECK(posix_spawn_file_actions_addopen(&files, STDERR_FILENO, "/dev/null", O_WRONLY, 0) ==
              0);
    const bool began =
        posix_spawnp(&child, argv[0], &files, NULL, (char *const *)(uintptr_t)argv, environ) == 0;
    (void)posix_spawn_file_actions_destroy(&files);
    (void)close(pipes[1]);
    const ssize_t size = read(pipes[0], out, max - 1);
    out[size > 0 ? size : 0] = '\0';
    out[strcspn(out, "\r\n")] = '\0';
    (void)close(pipes[0]);
    while (began && waitpid(child, NULL, 0) < 0 && errno == EINTR) {
    }
}

/* All checkouts of a repository are one source: a CI job gets a new path for each run. */
static void find_repository(struct deploy_source *source)
{
    const char *const remote[] = {"git", "-C", source->path, "config", "--get", "remote.origin.url",
                                  NULL};
    const char *const prefix[] = {"git", "-C", source->path, "rev-parse", "--show-prefix", NULL};
    char answer[SCRATCH_PATH_SIZE];
    char text[ORIGIN_SIZE + SCRATCH_PATH_SIZE];

    ask_git(remote, answer, sizeof answer);
    if (answer[0] == '\0' || answer[0] == '.') { /* a relative path identifies nothing */
        return;
    }
    origin_of_repository(answer, source->repository);
    ask_git(prefix, answer, sizeof answer);
    (void)snprintf(text, sizeof text, "%s/%s", source->repository, answer);
    origin_of_path(text, source->repository);
}

/* nginx:1.27 is called nginx */
static void make_image_name(const char *word, char out[static FLY_NAME_SIZE])
{
    const char *slash = strrchr(word, '/');
    const char *last = slash != NULL ? slash + 1 : word;
    char image[SCRATCH_PATH_SIZE];

    (void)snprintf(image, sizeof image, "%.*s", (int)strcspn(last, ":@"), last);
    make_name(image, out);
}

void deploy_source_find(struct deploy_source *source, const char *word, const char *branch)
{
    struct stat info;
    const bool here = stat(word, &info) == 0;
    char *real = here ? realpath(word, NULL) : NULL;

    *source = (struct deploy_source){.kind = DEPLOY_FOLDER, .path = word};
    make_name(real != NULL ? real : word, source->name);
    if (real != NULL) {
        origin_of_path(real, source->origin);
    } else if (is_repository(word, NULL)) {
        origin_of_repository(word, source->origin);
    } else {
        origin_of_image(word, source->origin);
    }
    free(real);
    if (word[0] == '-') {
        command_usage("'%.80s' is not a directory, git repository or image", word);
    }
    if (is_repository(word, here ? &info : NULL)) {
        source->path = clone_repository(word, here, branch);
        return;
    }
    if (branch != NULL) {
        command_usage("cannot select a branch: '%.200s' is not a git repository", word);
    }
    if (here && S_ISDIR(info.st_mode) && app_has(word, "oci-layout")) {
        source->kind = DEPLOY_IMAGE;
        return;
    }
    if (here && S_ISDIR(info.st_mode)) {
        find_repository(source);
        return;
    }
    if (!here && (word[0] == '.' || word[0] == '/')) {
        command_usage("%.200s: %s", word, strerror(errno));
    }
    source->kind = DEPLOY_IMAGE;
    make_image_name(word, source->name);
}

/* --- what others gave --- */

bool deploy_source_is_open(const char *word)
{
    static const char scheme[] = "https://";
    const char *host = word + sizeof scheme - 1;

    return strncmp(word, scheme, sizeof scheme - 1) == 0 &&
           strcspn(host, "@") >= strcspn(host, "/") && strchr("-/", host[0]) == NULL;
}

static void distrust(void)
{
    untrusted = true;
    image_forbid_files();
}

void deploy_source_given(struct deploy_source *source, const char *word, enum deploy_kind kind)
{
    distrust();
    *source = (struct deploy_source){.kind = kind, .path = word};
    if (kind == DEPLOY_IMAGE) {
        origin_of_image(word, source->origin);
        make_image_name(word, source->name);
    } else { /* with a commit, git never runs in the directory */
        (void)fly_copy_string(source->origin, sizeof source->origin, "an archive");
        (void)fly_copy_string(source->commit, sizeof source->commit, "archive");
    }
}

void deploy_source_isolated(struct deploy_source *source, struct command *command, const char *word,
                            const char *branch)
{
    static const char script[] =
        "cd /data && export HOME=/data GIT_CONFIG_NOSYSTEM=1 GIT_TERMINAL_PROMPT=0 "
        "GIT_ALLOW_PROTOCOL=https && git clone --quiet --depth 1 ${2:+--branch=\"$2\"} -- \"$1\" "
        "code "
        ">&2 && git -C code log -1 --format='%h %s' >commit && rm -rf code/.git && tar -c -f - "
        "code "
        "commit";
    static struct launch_input input;
    char *const words[] = {(char *)(uintptr_t) "sh",
                           (char *)(uintptr_t) "-c",
                           (char *)(uintptr_t)script,
                           (char *)(uintptr_t) "sh",
                           (char *)(uintptr_t)word,
                           (char *)(uintptr_t)(branch != NULL ? branch : ""),
                           NULL};
    char any[] = "any";
    char *to = scratch_path("clone");
    char *commit = malloc(APP_FILE_MAX);
    struct fly_error ignored;

    FLY_CHECK(commit != NULL);
    distrust();
    if (!deploy_source_is_open(word)) {
        command_usage("'%.200s' must be an https URL without a password: deploy other repositories "
                      "from a machine that can clone them",
                      word);
    }
    *source = (struct deploy_source){.kind = DEPLOY_FOLDER, .path = scratch_path("clone/code")};
    make_name(word, source->name);
    origin_of_repository(word, source->origin);
    program_init(&input.program);
    input.program.given = true;
    command_region_list(any, input.region);
    input.memory = "";
    input.memory_bytes = CLONE_MEMORY;
    input.cores = 1;
    if (mkdir(to, 0700) != 0) {
        command_usage("cannot create a temporary directory: %s", strerror(errno));
    }
    int ended = 0;
    const int code = deploy_side_unpack(command, &input, words, to, &ended, NULL);
    if (code != EXIT_DONE || ended != 0) {
        if (code == EXIT_DONE && ended != EXIT_INTERRUPTED) {
            command_usage("git cannot clone %.200s", word);
        }
        exit(command_end(command, code != EXIT_DONE ? code : ended));
    }
    /* told there: git here would obey what stands in the folder */
    (void)fly_copy_string(source->commit, sizeof source->commit, source->name);
    if (app_read(to, "commit", commit, &ignored) == FLY_OK) {
        commit[strcspn(commit, "\r\n")] = '\0';
        fly_text_copy(commit[0] != '\0' ? commit : source->name, source->commit,
                      sizeof source->commit, FLY_TEXT_LINE);
    }
    free(commit);
    free(to);
}

/* "3f9a1c2 Fix the cart". The note about changes precedes the subject, which may be cut. */
static void describe_commit(const char *path, char *out, size_t max)
{
    const char *const status[] = {
        "git", "--no-optional-locks", "-C", path, "status", "--porcelain", "--", ".", NULL};
    char change[8];

    ask_git(status, change, sizeof change);
    const char *format =
        change[0] != '\0' ? "--format=%h + uncommitted changes: %s" : "--format=%h %s";
    const char *const log[] = {"git", "-C", path, "log", "-1", format, NULL};
    ask_git(log, out, max);
}

void deploy_source_tell(const struct deploy_source *source,
                        char out[static WORKLOAD_SOURCE_MAX + 1])
{
    char text[4 * WORKLOAD_SOURCE_MAX] = "";

    if (source->commit[0] != '\0') {
        (void)fly_copy_string(text, sizeof text, source->commit);
    } else if (source->kind == DEPLOY_FOLDER) {
        describe_commit(source->path, text, sizeof text);
    }
    fly_text_copy(text[0] != '\0'                 ? text
                  : source->kind == DEPLOY_FOLDER ? source->name
                                                  : source->path,
                  out, WORKLOAD_SOURCE_MAX + 1, FLY_TEXT_LINE);
}

const char *deploy_source_build(const char *folder, const char *dockerfile, const char *name,
                                const char *arch)
{
    char *image = scratch_path("image.tar");
    char file[PATH_SIZE];
    char archive[PATH_SIZE + 16];
    char tag[FLY_NAME_SIZE + 32];
    char platform[64];
    const char *const last[] = {arch != NULL ? platform : folder, arch != NULL ? folder : NULL};
    const char *const buildah[] = {"buildah",  "bud",    "--isolation", "chroot", "--layers",
                                   "--format", "docker", "--file",      file,     "--tag",
                                   tag,        last[0],  last[1],       NULL};
    const char *const push[] = {"buildah", "push", "--quiet", tag, archive, NULL};
    const char *const docker[] = {"docker", "build", "--file", file, "--tag",
                                  tag,      last[0], last[1],  NULL};
    const char *const save[] = {"docker", "save", "--output", image, tag, NULL};

    if (untrusted) {
        command_usage(
            "the app's %.64s must be built locally: run flyrpc deploy on your own machine",
            dockerfile);
    }
    (void)snprintf(file, sizeof file, "%s/%s", folder, dockerfile);
    (void)snprintf(platform, sizeof platform, "--platform=linux/%s", arch != NULL ? arch : "");
    (void)snprintf(archive, sizeof archive, "docker-archive:%s", image);
    (void)snprintf(tag, sizeof tag, "localhost/flyrpc-%s", name);
    int code = run(buildah);
    code = code == 0 ? run(push) : code;
    if (code == NO_PROGRAM) {
        code = run(docker);
        code = code == 0 ? run(save) : code;
    }
    if (code == NO_PROGRAM) {
        command_usage("building %.200s requires buildah: apt install buildah", file);
    }
    if (code != 0) {
        command_usage("%.200s could not be built: nothing was changed", file);
    }
    return image;
}
