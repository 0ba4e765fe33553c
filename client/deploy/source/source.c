#include "client/deploy/source/source.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/cli/arguments.h"
#include "client/cli/command.h"
#include "client/cli/print.h"
#include "client/cli/source_failure.h"
#include "client/deploy/builder/builder.h"
#include "client/deploy/deploy_calls.h"
#include "client/deploy/source/clone.h"
#include "client/deploy/source/name.h"
#include "client/deploy/source/private_clone.h"
#include "client/lib/advice.h"
#include "client/lib/scratch.h"
#include "client/source/detect/app.h"
#include "client/source/files/secret_files.h"
#include "client/source/files/tool.h"
#include "client/source/image/image.h"
#include "client/worker/push.h"
#include "client/workload/site_secrets.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/base/text.h"
#include "proto/model/git_source.h"

enum { PATH_SIZE = SCRATCH_PATH_SIZE + 64 };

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
    char *path = deploy_allocate(PATH_SIZE);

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

const char *deploy_source_make_directory(void)
{
    char *path = scratch_path("XXXXXX");

    if (mkdtemp(path) == NULL) {
        command_usage("cannot create a temporary directory: %s", strerror(errno));
    }
    return path;
}

static bool ends_with(const char *text, const char *end)
{
    const size_t size = strlen(text);

    return size >= strlen(end) && strcmp(text + size - strlen(end), end) == 0;
}

/* "user@host:path", but not an image with a digest, such as "nginx@sha256:…". */
static bool is_ssh_address(const char *word)
{
    const char *at = word + strcspn(word, "@:/");

    return at > word && at[0] == '@' && at[1 + strcspn(at + 1, ":/")] == ':' &&
           strncmp(at, "@sha256:", 8) != 0 && strncmp(at, "@sha512:", 8) != 0;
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
    return strstr(word, "://") != NULL || ends_with(word, ".git") || is_ssh_address(word);
}

/* Other ways than these may run a program that the address names. */
static const char protocols[] = "file:git:http:https:ssh";

/* Returns `url` itself if it has no credentials. */
static const char *without_password(const char *url)
{
    const char *host = strncmp(url, "http", strlen("http")) == 0 ? strstr(url, "://") : NULL;
    const char *at = host != NULL ? memrchr(host, '@', 3 + strcspn(host + 3, "/")) : NULL;

    if (at == NULL) {
        return url;
    }
    char *open = deploy_allocate(strlen(url));
    (void)snprintf(open, strlen(url), "%.*s://%s", (int)(host - url), url, at + 1);
    return open;
}

/* git saves the URL in .git/config, which a Dockerfile's COPY would put into the image. */
static void forget_password(const char *clone, const char *url)
{
    const char *open = without_password(url);
    const char *const argv[] = {"git", "-C", clone, "remote", "set-url", "origin", open, NULL};

    if (open != url && tool_run(argv) != 0) {
        command_usage("git cannot remove the password from its clone of %.200s", open);
    }
}

/* It fetches no submodule, which may name any repository that the user can read. */
const char *deploy_source_clone(const char *word, bool here, const char *branch)
{
    static unsigned clones;
    char name[32];

    (void)snprintf(name, sizeof name, "clone%.0u", clones++);
    origin_check_password(word);
    char *to = scratch_path(name);
    char *real = here ? realpath(word, NULL) : NULL;
    char from[SCRATCH_PATH_SIZE];
    char at[SCRATCH_PATH_SIZE];
    const char *const argv[] = {"git", "clone", "--quiet", "--depth=1", "--origin=origin",
                                at,    "--",    from,      to,          NULL};

    (void)snprintf(at, sizeof at, "--%s%s", branch != NULL ? "branch=" : "single-branch",
                   branch != NULL ? branch : "");

    (void)snprintf(from, sizeof from, "%s%s", real != NULL ? "file://" : "",
                   real != NULL ? real : word);
    free(real);
    FLY_CHECK(setenv("GIT_ALLOW_PROTOCOL", protocols, 1) == 0);
    const int code = tool_run(argv);
    if (code == TOOL_MISSING) {
        command_usage("%.200s is a git repository, but git is not installed: apt install git",
                      word);
    }
    if (code != 0) {
        source_failure_note();
        command_usage("git cannot clone %.200s", word);
    }
    forget_password(to, from);
    return to;
}

/* The source borrows both texts. */
static void take_head(struct deploy_source *source, const char *url, const char *head)
{
    char subject[4 * WORKLOAD_SOURCE_MAX];

    source->url = url;
    source->head = head;
    (void)snprintf(subject, sizeof subject, "%.*s", (int)strcspn(head, "\r\n"), head);
    fly_text_copy(subject[0] != '\0' ? subject : source->name, source->commit,
                  sizeof source->commit, FLY_TEXT_LINE);
    (void)sscanf(head, "%*[^\n] %64[0-9a-f]", source->hash);
}

static const char *describe_clone(const char *path)
{
    static const char script[] = "cd \"$1\" && unset GIT_DIR && " GIT_HEAD_DESCRIBE;
    const char *const argv[] = {"sh", "-c", script, "sh", path, NULL};
    char *head = deploy_allocate(GIT_HEAD_SIZE);
    FILE *answer = tool_ask(argv);

    if (answer != NULL) {
        head[fread(head, 1, GIT_HEAD_SIZE - 1, answer)] = '\0';
        (void)fclose(answer);
    }
    return head;
}

/* False saves starting git. */
static bool may_be_checkout(const char *directory)
{
    char path[PATH_MAX + sizeof "/.git"];

    if (getenv("GIT_DIR") != NULL || realpath(directory, path) == NULL) {
        return true;
    }
    for (char *end = path + strlen(path); end != NULL; end = strrchr(path, '/')) {
        memcpy(end, "/.git", sizeof "/.git");
        if (access(path, F_OK) == 0) {
            return true;
        }
        *end = '\0';
    }
    return false;
}

/* All checkouts of a repository are one source: a CI job gets a new path for each run. */
static void find_repository(struct deploy_source *source)
{
    const char *const remote[] = {"git", "-C", source->path, "config", "--get", "remote.origin.url",
                                  NULL};
    const char *const prefix[] = {"git", "-C", source->path, "rev-parse", "--show-prefix", NULL};
    char answer[SCRATCH_PATH_SIZE];
    char text[ORIGIN_SIZE + SCRATCH_PATH_SIZE];

    if (!may_be_checkout(source->path)) {
        return;
    }
    tool_ask_line(remote, answer, sizeof answer);
    if (answer[0] == '\0' || answer[0] == '.') { /* a relative path identifies nothing */
        return;
    }
    origin_of_repository(answer, source->repository);
    tool_ask_line(prefix, answer, sizeof answer);
    (void)snprintf(text, sizeof text, "%s/%s", source->repository, answer);
    origin_of_path(text, source->repository);
}

void deploy_source_find(struct deploy_source *source, const char *word, const char *branch)
{
    struct stat info;
    const bool here = stat(word, &info) == 0;
    char *real = here ? realpath(word, NULL) : NULL;

    *source = (struct deploy_source){.kind = DEPLOY_FOLDER, .path = word};
    deploy_name_of_path(real != NULL ? real : word, source->name);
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
        source->path = deploy_source_clone(word, here, branch);
        source->is_copy = true;
        take_head(source, here ? source->origin : without_password(word),
                  describe_clone(source->path));
        source->login_url = !here && source->url != word ? word : NULL;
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
    deploy_name_of_image(word, source->name);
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
    *source = (struct deploy_source){.kind = kind, .path = word, .is_copy = true};
    if (kind == DEPLOY_IMAGE) {
        origin_of_image(word, source->origin);
        deploy_name_of_image(word, source->name);
    } else if (push_commit() != NULL) {
        (void)fly_copy_string(source->origin, sizeof source->origin, DEPLOY_PUSH_ORIGIN);
        fly_text_copy(push_commit(), source->commit, sizeof source->commit, FLY_TEXT_LINE);
        (void)fly_copy_string(source->hash, sizeof source->hash, push_commit_hash());
    } else { /* with a commit, git never runs in the directory */
        (void)fly_copy_string(source->origin, sizeof source->origin, "an archive");
        (void)fly_copy_string(source->commit, sizeof source->commit, "archive");
    }
}

void deploy_source_isolated(struct deploy_source *source, struct command *command, const char *word,
                            const char *branch)
{
    const struct git_wanted wanted = {.url = word, .branch = branch};
    char *head = deploy_allocate(GIT_HEAD_SIZE);
    char *to = scratch_path("clone");

    distrust();
    if (!git_url_is_allowed(word)) {
        command_usage("'%.200s' must be an https URL without a password: deploy other repositories "
                      "from a machine that can clone them",
                      word);
    }
    *source = (struct deploy_source){
        .kind = DEPLOY_FOLDER, .path = scratch_path("clone/code"), .is_copy = true};
    deploy_name_of_path(word, source->name);
    origin_of_repository(word, source->origin);
    if (mkdir(to, 0700) != 0) {
        command_usage("cannot create a temporary directory: %s", strerror(errno));
    }
    const enum clone_outcome outcome =
        private_clone(&wanted, to, head) ? CLONE_DONE : clone_in_vm(command, &wanted, to, head);
    if (outcome == CLONE_DENIED || outcome == CLONE_NO_REPOSITORY) {
        private_clone_refuse(word);
    }
    if (outcome != CLONE_DONE) {
        source_failure_note();
        command_usage("git cannot clone %.200s%s", word,
                      outcome == CLONE_NO_BRANCH ? ": the repository has no such branch" : "");
    }
    take_head(source, word, head);
}

/* "3f9a1c2 Fix the cart". The note about changes precedes the subject, which may be cut. */
static void describe_commit(const char *path, char *out, size_t max,
                            char hash[static GIT_COMMIT_SIZE])
{
    const char *const status[] = {
        "git", "--no-optional-locks", "-C", path, "status", "--porcelain", "--", ".", NULL};
    const char *const list[] = {"git", "-C", path, "ls-tree", "HEAD", NULL};
    const char *const parse[] = {"git", "-C", path, "rev-parse", "HEAD", NULL};
    char change[8];
    char tracked[8];

    tool_ask_line(status, change, sizeof change);
    if (change[0] == '\0') {
        tool_ask_line(list, tracked, sizeof tracked);
        if (tracked[0] == '\0') { /* git ignores the directory, so no commit has its files */
            return;
        }
        tool_ask_line(parse, hash, GIT_COMMIT_SIZE);
    }
    const char *format =
        change[0] != '\0' ? "--format=%h + uncommitted changes: %s" : "--format=%h %s";
    const char *const log[] = {"git", "-C", path, "log", "-1", format, NULL};
    tool_ask_line(log, out, max);
}

void deploy_source_tell(const struct deploy_source *source,
                        char out[static WORKLOAD_SOURCE_MAX + 1], char hash[static GIT_COMMIT_SIZE])
{
    char text[4 * WORKLOAD_SOURCE_MAX] = "";

    memcpy(hash, source->hash, GIT_COMMIT_SIZE);
    if (source->commit[0] != '\0') {
        (void)fly_copy_string(text, sizeof text, source->commit);
    } else if (source->kind == DEPLOY_FOLDER && may_be_checkout(source->path)) {
        describe_commit(source->path, text, sizeof text, hash);
    }
    const int id_size = (int)strcspn(text, " ");
    if (source->lacks != NULL && text[id_size] == ' ') { /* nobody sees a follower's warning */
        char plain[sizeof text];
        memcpy(plain, text, sizeof plain);
        (void)snprintf(text, sizeof text, "%.*s (without %s)%.*s", id_size, plain, source->lacks,
                       2 * WORKLOAD_SOURCE_MAX, plain + id_size);
    }
    fly_text_copy(text[0] != '\0'                 ? text
                  : source->kind == DEPLOY_FOLDER ? source->name
                                                  : source->path,
                  out, WORKLOAD_SOURCE_MAX + 1, FLY_TEXT_LINE);
}

/* --- what is uploaded or built --- */

void deploy_source_take_build_arg(json_t **args, const char *text)
{
    const size_t size = strcspn(text, "=");

    if (size == 0) {
        command_usage("--build-arg: expected NAME=VALUE or NAME");
    }
    if (text[size] == '\0' && getenv(text) == NULL) {
        command_usage("--build-arg: the environment variable %.80s is not set", text);
    }
    *args = *args != NULL ? *args : json_object();
    if (json_object_setn_new(*args, text, size,
                             text[size] == '=' ? json_string(text + size + 1) : json_null()) != 0) {
        command_usage("--build-arg: the value is not UTF-8 text");
    }
}

/* A key of [build]; NULL: it is not set, or it does not apply, which is then noted. */
static json_t *file_setting(struct app *app, const char *key, bool applies)
{
    const json_t *setting = json_object_get(app->build_settings, key);

    if (setting != NULL && !applies) {
        (void)json_array_append_new(
            app->notes,
            json_sprintf("%s: build.%s is ignored: the app is not built from a Dockerfile",
                         json_string_value(json_object_get(setting, "place")), key));
        return NULL;
    }
    return json_object_get(setting, "value");
}

static void choose_build_settings(struct deploy_source *source, struct app *app,
                                  const json_t *options, json_t *given_args)
{
    const bool builds = app_has_dockerfile(app) && !app->generated;
    const json_t *given_target = json_object_get(options, "build-target");
    const json_t *target = file_setting(app, "build-target", builds);

    if (!builds && given_args != NULL) {
        command_usage("--build-arg requires a Dockerfile");
    }
    if (!builds && given_target != NULL) {
        command_usage("--build-target requires a Dockerfile; use %s to remove the value from an "
                      "earlier deploy",
                      ADVISE_SETTING("unset", "build-target"));
    }
    source->build_target = json_string_value(given_target != NULL ? given_target : target);
    source->build_args = json_object();
    (void)json_object_update(source->build_args, file_setting(app, "args", builds));
    (void)json_object_update(source->build_args, given_args);
}

static void load_context(struct deploy_source *source, const struct app *app)
{
    const json_t *named = json_object_get(app->build_settings, "ignorefile");
    struct fly_error error = {0};
    char index[APP_WORD_SIZE + 16];

    const enum fly_status status = context_load(&source->context, &error);
    if (status == FLY_NOT_FOUND) {
        command_usage("%s: %s", json_string_value(json_object_get(named, "place")), error.text);
    }
    if (status != FLY_OK) {
        command_usage("%s", error.text);
    }
    (void)snprintf(index, sizeof index, "%s%sindex.html", app->site,
                   app->site[0] != '\0' ? "/" : "");
    if (source->context.subdirectory != NULL && ignore_excludes(&source->context.ignore, index)) {
        command_usage("an ignore file excludes the site's %s: add '!%s' to .flylightignore", index,
                      app->site[0] != '\0' ? app->site : index);
    }
}

bool deploy_source_is_commit(const struct deploy_source *source)
{
    return source->is_copy && source->commit[0] != '\0' && strcmp(source->commit, "archive") != 0;
}

void deploy_source_survey(struct deploy_source *source, struct app *app, const json_t *options,
                          json_t *build_args, const char *const *without,
                          const struct variables *variables)
{
    static char dockerfile[PATH_SIZE + APP_WORD_SIZE];
    const bool builds = app_has_dockerfile(app) && !app->generated;
    const bool only_site = app->kind == APP_SITE && !app_has_steps(app);
    const json_t *ignorefile = file_setting(app, "ignorefile", app->kind != APP_IMAGE);

    choose_build_settings(source, app, options, build_args);
    if (app->kind == APP_IMAGE) {
        return;
    }
    (void)snprintf(dockerfile, sizeof dockerfile, "%s/%s", source->path, app->build);
    source->context = (struct context){.root = source->path,
                                       .subdirectory = only_site ? app->site : NULL,
                                       .dockerfile = builds ? dockerfile : NULL,
                                       .ignorefile = json_string_value(ignorefile),
                                       .without = builds ? NULL : without,
                                       .untrusted = untrusted,
                                       .is_commit = deploy_source_is_commit(source)};
    load_context(source, app);
    if (only_site) {
        site_secrets_withhold(&source->context, &source->context, variables, app->notes);
    } else if (app->generated && app->kind != APP_SITE) {
        site_secrets_withhold_from_image(&source->context, variables, app->notes);
    }
    if (app->kind != APP_SITE) { /* a site never serves a hidden file */
        json_decref(source->left_out);
        source->left_out =
            secret_files_withhold(&source->context, &source->context.ignore,
                                  app->generated || (!builds && app->npm[0] != '\0'));
    }
    source->survey = context_survey(&source->context);
    json_t *warning = context_survey_warning(source->survey, app_has_dockerfile(app));
    if (warning != NULL) {
        (void)json_array_append_new(app->notes, warning);
    }
}

void deploy_source_put_plan(const struct deploy_source *source, json_t *plan)
{
    const char *name = NULL;
    json_t *value = NULL;

    if (plan != NULL) {
        (void)json_object_update_new(plan,
                                     json_pack("{s:O?,s:O,s:s?,s:O?}", "upload", source->survey,
                                               "build_args", source->build_args, "build_target",
                                               source->build_target, "builder", source->builder));
        return;
    }
    builder_put_line(source->builder);
    if (source->build_target != NULL) {
        command_put_line("target", source->build_target);
    }
    json_object_foreach(source->build_args, name, value)
    {
        command_put_line("build-arg", name);
    }
    context_survey_put(source->survey,
                       source->context.dockerfile != NULL || source->generated != NULL);
}
