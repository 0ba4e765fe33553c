#include "client/deploy/source/submodules.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/say.h"
#include "client/cli/source_failure.h"
#include "client/deploy/deploy_calls.h"
#include "client/deploy/source/clone.h"
#include "client/deploy/source/private_clone.h"
#include "client/lib/advice.h"
#include "client/source/credentials/private_git.h"
#include "client/source/files/tool.h"
#include "proto/base/append.h"
#include "proto/base/text.h"

enum { URL_SIZE = 1024, SHOWN_SIZE = 100 };

struct module {
    char url[URL_SIZE];
    char directory[PATH_MAX];
    char shown[SHOWN_SIZE]; /* its path in the project, for messages */
    char commit[GIT_COMMIT_SIZE];
};

struct job {
    struct command *command;
    bool isolated;
    const json_t *named;
    const char *login_url;                     /* as in struct deploy_source */
    struct module modules[1 + SUBMODULES_MAX]; /* the first is the repository itself */
    size_t count;
};

static bool begins_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

static const char *next_line(const char *text)
{
    text = strchrnul(text, '\n');
    return *text == '\n' ? text + 1 : text;
}

bool submodules_exist(const struct deploy_source *source)
{
    return source->head != NULL && *next_line(next_line(source->head)) != '\0';
}

/* --- URLs --- */

bool submodules_url_ok(const char *url)
{
    const char *colon = url + strcspn(url, ":/");

    for (const char *at = url; *at != '\0'; at++) {
        if ((unsigned char)*at <= ' ' || (unsigned char)*at > '~') {
            return false;
        }
    }
    if (!begins_with(colon, "://")) { /* "git@host:path"; two colons would name a program */
        return colon > url && url[0] != '-' && colon[0] == ':' && colon[1] != ':';
    }
    const char *server = colon + strlen("://");
    const char *user_end = memrchr(server, '@', strcspn(server, "/"));
    return (user_end == NULL || server + strcspn(server, ":") > user_end) &&
           (begins_with(url, "https:") || begins_with(url, "http:") || begins_with(url, "git:") ||
            begins_with(url, "ssh:"));
}

/* As in git, a URL that begins with "./" or "../" continues that of the parent. */
static bool resolve_url(const char *parent, const char *url, char out[static URL_SIZE])
{
    const char *scheme_end = strstr(parent, "://");
    const char *path =
        scheme_end != NULL ? strchrnul(scheme_end + strlen("://"), '/') : strchrnul(parent, ':');
    const char *end = parent + strlen(parent);
    size_t used = 0;

    if (!begins_with(url, "./") && !begins_with(url, "../")) {
        return fly_copy_string(out, URL_SIZE, url);
    }
    end -= end > path && end[-1] == '/';
    for (; begins_with(url, "./") || begins_with(url, "../"); url = strchr(url, '/') + 1) {
        if (url[1] == '.' && end == path) {
            return false;
        }
        if (url[1] == '.') {
            const char *slash = memrchr(path, '/', (size_t)(end - path));
            end = slash != NULL ? slash : path;
        }
    }
    return fly_text_append(out, URL_SIZE, &used, "%.*s%c%s", (int)(end - parent), parent,
                           *end == ':' ? ':' : '/', url);
}

/* The length of "scheme://host:port" in an HTTP URL, without a port that is the default. */
static size_t origin_size(const char *url)
{
    const char *end = strchrnul(strstr(url, "://") + strlen("://"), '/');
    const char *port = begins_with(url, "https:") ? ":443" : ":80";

    return (size_t)(end - url) - (begins_with(end - strlen(port), port) ? strlen(port) : 0);
}

/* Returns the URL with the repository's login. NULL: there is none, or it is for another server. */
static const char *add_login(const struct job *job, const char *url)
{
    const char *top = job->modules[0].url;

    if (job->login_url == NULL || !(begins_with(url, "https://") || begins_with(url, "http://")) ||
        origin_size(url) != origin_size(top) || strncasecmp(url, top, origin_size(top)) != 0) {
        return NULL;
    }
    const size_t size = strlen(job->login_url) + strlen(url);
    char *whole = deploy_allocate(size);
    (void)snprintf(whole, size, "%.*s%s", (int)origin_size(job->login_url), job->login_url,
                   url + origin_size(url));
    return whole;
}

static bool uses_ssh(const char *url)
{
    return begins_with(url, "ssh://") || strstr(url, "://") == NULL;
}

/* Public forges serve "git@host:path" and "ssh://git@host:22/path" as "https://host/path" too. */
static void guess_https_url(const char *url, char out[static URL_SIZE])
{
    const bool has_scheme = begins_with(url, "ssh://");
    const char *host = has_scheme ? url + strlen("ssh://") : url;
    const char *user_end = host + strcspn(host, "@:/");

    host = *user_end == '@' ? user_end + 1 : host;
    const char *path = strchrnul(host, has_scheme ? '/' : ':');
    (void)snprintf(out, URL_SIZE, "https://%.*s/%.200s", (int)strcspn(host, ":/"), host,
                   path + strspn(path, ":/"));
}

static bool is_named(const struct job *job, const char *url)
{
    for (size_t i = 0; json_is_string(json_array_get(job->named, i)); i++) {
        if (strcmp(json_string_value(json_array_get(job->named, i)), url) == 0) {
            return true;
        }
    }
    return false;
}

/* --- cloning --- */

static void add_module(struct job *job, const struct module *parent, char *line)
{
    const char *commit = strsep(&line, "\t");
    const char *url = strsep(&line, "\t");
    struct module *m = &job->modules[job->count++];
    char real[PATH_MAX];
    size_t used = 0;

    /* No link and no ".." may lead out of the clone. A tab or a newline in .gitmodules can forge a
     * path that git would refuse. */
    if (line == NULL || !git_commit_ok(commit) ||
        !fly_text_append(m->directory, sizeof m->directory, &used, "%s/%s", parent->directory,
                         line) ||
        realpath(m->directory, real) == NULL || strcmp(real, m->directory) != 0 ||
        strcasestr(real + strlen(parent->directory), "/.git/") != NULL) {
        command_usage(".gitmodules has a submodule with an invalid path");
    }
    (void)fly_copy_string(m->commit, sizeof m->commit, commit);
    fly_text_copy(real + strlen(job->modules[0].directory) + 1, m->shown, sizeof m->shown,
                  FLY_TEXT_LINE);
    if (!resolve_url(parent->url, url, m->url) || !submodules_url_ok(m->url)) {
        command_usage("the submodule '%s' needs the URL of a git server in .gitmodules: a local "
                      "path or a password is not allowed",
                      m->shown);
    }
}

static void add_modules(struct job *job, const struct module *parent, const char *head)
{
    char line[GIT_HEAD_SIZE];

    for (const char *at = next_line(next_line(head)); *at != '\0'; at = next_line(at)) {
        if (job->count > SUBMODULES_MAX || strlen(head) >= GIT_HEAD_SIZE - 1) {
            command_usage("the repository has too many submodules (the limit is %d): deploy it "
                          "from a complete checkout",
                          SUBMODULES_MAX);
        }
        (void)snprintf(line, sizeof line, "%.*s", (int)strcspn(at, "\n"), at);
        add_module(job, parent, line);
    }
}

/* A token may be valid for one repository only, so the user's other credentials get a try too. */
static enum clone_outcome fetch_named(const struct job *job, const struct git_wanted *wanted,
                                      const char *to, char head[static GIT_HEAD_SIZE])
{
    const struct git_wanted with_login = {.url = add_login(job, wanted->url),
                                          .commit = wanted->commit};
    const enum clone_outcome first =
        with_login.url != NULL ? clone_here(&with_login, CLONE_WITH_LOGIN, to, head) : CLONE_DENIED;

    if (first != CLONE_DENIED && first != CLONE_NO_REPOSITORY) {
        return first;
    }
    const enum clone_outcome second = clone_here(wanted, CLONE_AS_USER, to, head);
    return second == CLONE_DENIED ? first : second;
}

static enum clone_outcome fetch(const struct job *job, const struct module *m, const char *to,
                                char head[static GIT_HEAD_SIZE])
{
    const struct git_wanted wanted = {.url = m->url, .commit = m->commit};

    if (is_named(job, m->url) && !job->isolated) {
        return fetch_named(job, &wanted, to, head);
    }
    /* A collaborator can add a URL to the app's options, but not to the user's credentials. */
    if (is_named(job, m->url) && private_git_has_own_credential(m->url) &&
        private_clone(&wanted, to, head)) {
        return CLONE_DONE;
    }
    if (uses_ssh(m->url)) {
        return CLONE_DENIED;
    }
    if (!job->isolated) {
        return clone_here(&wanted, CLONE_ANONYMOUSLY, to, head);
    }
    if (!git_url_is_public(m->url)) {
        source_failure_note();
        command_usage("the cluster cannot clone the submodule '%s' from %.200s: it needs an https "
                      "URL without a user in .gitmodules",
                      m->shown, m->url);
    }
    return clone_in_vm(job->command, &wanted, to, head);
}

static _Noreturn void refuse_access(const struct job *job, const struct module *m)
{
    char https[URL_SIZE];

    if (!is_named(job, m->url) && uses_ssh(m->url)) {
        guess_https_url(m->url, https);
        command_usage("the submodule '%s' has an SSH URL: if it is public, put %.120s into "
                      ".gitmodules; otherwise allow a key with %s",
                      m->shown, https, ADVISE_SETTING("private-submodule", m->url));
    }
    if (!is_named(job, m->url)) {
        command_usage("git cannot clone the submodule '%s' without a credential: allow one with %s",
                      m->shown, ADVISE_SETTING("private-submodule", m->url));
    }
    if (job->isolated) {
        command_usage(
            "git cannot clone the submodule '%s', which needs a credential of its own: %s",
            m->shown, private_git_advice(m->url));
    }
    command_usage("git cannot clone the submodule '%s': it has no credential that %.200s accepts",
                  m->shown, m->url);
}

static _Noreturn void refuse(const struct job *job, const struct module *m,
                             enum clone_outcome outcome)
{
    source_failure_note();
    if (outcome == CLONE_DENIED) {
        refuse_access(job, m);
    }
    if (outcome == CLONE_NO_COMMIT) {
        command_usage(
            "the submodule '%s' needs the commit %.12s, which %.200s lacks: push that commit",
            m->shown, m->commit, m->url);
    }
    command_usage("git cannot clone the submodule '%s' from %.200s", m->shown, m->url);
}

/* mv copies the files where a worker's sandbox forbids a rename. */
static void move_into_place(const struct module *m, const char *from)
{
    char code[PATH_MAX];
    const char *const argv[] = {"mv", "-T", "--", code, m->directory, NULL};

    (void)snprintf(code, sizeof code, "%s/code", from);
    if (rmdir(m->directory) != 0 || tool_run(argv) != 0) {
        command_usage("cannot put the submodule '%s' into its directory", m->shown);
    }
}

void submodules_clone(const struct deploy_source *source, struct command *command, bool isolated,
                      const json_t *named)
{
    struct job *job = deploy_allocate(sizeof *job);
    char head[GIT_HEAD_SIZE];

    job->command = command;
    job->isolated = isolated;
    job->named = named;
    job->login_url = source->login_url;
    job->count = 1;
    (void)fly_copy_string(job->modules[0].url, URL_SIZE, source->url);
    if (realpath(source->path, job->modules[0].directory) == NULL) {
        command_usage("cannot read the clone: %s", strerror(errno));
    }
    add_modules(job, &job->modules[0], source->head);
    for (size_t i = 1; i < job->count; i++) {
        const struct module *m = &job->modules[i];
        const char *to = deploy_source_make_directory();
        command_say(command, "cloning the submodule %s", m->shown);
        const enum clone_outcome outcome = fetch(job, m, to, head);
        if (outcome != CLONE_DONE) {
            refuse(job, m, outcome);
        }
        move_into_place(m, to);
        add_modules(job, m, head);
    }
}
