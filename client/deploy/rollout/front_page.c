#include "client/deploy/rollout/front_page.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/apps/visit.h"
#include "client/deploy/kept/persistent.h"
#include "client/deploy/rollout/page_signs.h"
#include "client/lib/advice.h"
#include "client/lib/output/shape_summary.h"
#include "client/source/detect/app.h"
#include "proto/base/check.h"

enum { REQUESTS_MAX = 8, PAGE_BYTES = 131072, COMPARED_BYTES = 1024 };
enum { OK = 200, FORBIDDEN = 403, NOT_FOUND = 404, SERVER_ERROR = 500, NOT_IMPLEMENTED = 501 };

#define INSTALLER_WARNING                                                                          \
    "warning: %.*s looks like an installer, with which any visitor could take over the app: "

struct page {
    char url[VISIT_URL_SIZE];
    size_t origin_size; /* of "http://shop.local:7480" in `url` */
    struct visit_response response;
    bool got_cookie; /* from any response on the way */
    bool got_secure_cookie;
    char html[PAGE_BYTES];
    struct page_signs signs;
};

static bool has_same_origin(const struct page *page, const char *url)
{
    return strncmp(url, page->url, page->origin_size) == 0 && url[page->origin_size] == '/';
}

/* Follows redirects only within the app. Some installers act on a mere GET, so none is opened. */
static void load(const struct command *command, struct page *page)
{
    for (int i = 0; i < REQUESTS_MAX; i++) {
        page->response = visit_get(command, page->url, page->html, sizeof page->html);
        page->got_cookie |= page->response.sets_cookie;
        page->got_secure_cookie |= page->response.sets_secure_cookie;
        if (!has_same_origin(page, page->response.location)) {
            page_signs_read(page->response.is_html ? page->html : "", &page->signs);
            return;
        }
        memcpy(page->url, page->response.location, sizeof page->url);
        if (page_signs_is_installer_path(page->url + page->origin_size)) {
            page->signs.is_installer = true;
            return;
        }
    }
}

/* A query may have a token, which does not belong in the log of a deploy. */
static int shown_size(const char *url)
{
    return (int)strcspn(url, "?#");
}

static void advise_https(const struct deploy_target *t)
{
    command_say(t->command,
                "hint: give the app a domain with HTTPS %s, or turn this off in the app's settings "
                "or its .htaccess",
                advice_has_command_line() ? "by `flyrpc domains add`"
                                          : "on its page in the dashboard");
}

static void warn_of_wrong_address(const struct deploy_target *t, const struct page *page,
                                  const char *url)
{
    command_say(t->command,
                "warning: %s sends browsers to %.*s, which is not its address: set the app's own "
                "URL to %.*s, or to its domain, in its settings or variables",
                t->name, shown_size(url), url, (int)page->origin_size, page->url);
}

/* A redirect to another site, such as a login service, is no fault. */
static void check_redirect(const struct deploy_target *t, const struct page *page)
{
    const char *location = page->response.location;
    struct visit_url from;
    struct visit_url to;

    if (!visit_split_url(page->url, &from) || !visit_split_url(location, &to)) {
        return;
    }
    if (has_same_origin(page, location)) {
        if (!page->got_cookie) {
            command_say(t->command, "warning: %.*s still redirects after %d requests",
                        shown_size(location), location, REQUESTS_MAX);
        }
    } else if (visit_same_host(&from, &to) && to.https && !from.https) {
        command_say(t->command, "warning: %s redirects to HTTPS, but its address serves only HTTP",
                    t->name);
        advise_https(t);
    } else if (visit_same_host(&from, &to) || page_signs_is_localhost(location)) {
        warn_of_wrong_address(t, page, location);
    }
}

/* The size of the part of the page's URL to which a browser appends `file`. */
static size_t base_size(const struct page *page, const char *file)
{
    const char *slash = memrchr(page->url, '/', (size_t)shown_size(page->url));

    if (has_same_origin(page, file)) {
        return 0;
    }
    return file[0] == '/' ? page->origin_size : (size_t)(slash + 1 - page->url);
}

static void check_files(const struct deploy_target *t, const struct page *page)
{
    char url[VISIT_URL_SIZE + PAGE_FILE_SIZE];
    char body[1];

    for (size_t i = 0; i < page->signs.file_count; i++) {
        const char *file = page->signs.files[i];
        if (page_signs_is_localhost(file) && !has_same_origin(page, file)) {
            warn_of_wrong_address(t, page, file);
            return;
        }
        (void)snprintf(url, sizeof url, "%.*s%s", (int)base_size(page, file), page->url, file);
        /* Some servers answer every HEAD with 404. */
        if (visit_head(t->command, url).status == NOT_FOUND &&
            visit_get(t->command, url, body, sizeof body).status == NOT_FOUND) {
            command_say(t->command,
                        "warning: the app's first page needs %.*s, which answers 404: the build "
                        "may lack a step that creates the file",
                        shown_size(url), url);
            return;
        }
    }
}

static void check_new_app(const struct deploy_target *t, const struct page *page)
{
    const long status = page->response.status;

    if (page->response.location[0] != '\0') {
        check_redirect(t, page);
    } else if (status == FORBIDDEN || status == NOT_FOUND) {
        command_say(t->command,
                    "%.*s answers %ld: unless the app is an API, its pages are at another path, or "
                    "are missing from the build",
                    shown_size(page->url), page->url, status);
    } else if (status == OK) {
        check_files(t, page);
    }
    if (page->got_secure_cookie && strncmp(page->url, "http:", strlen("http:")) == 0) {
        command_say(t->command,
                    "warning: %s sets a cookie for HTTPS only, so a login at its address may fail",
                    t->name);
        advise_https(t);
    }
}

static void report(const struct deploy_target *t, const struct page *page)
{
    const long status = page->response.status;
    const int size = shown_size(page->url);

    if (status == 0) {
        command_say(t->command,
                    "the page %.*s was not checked: curl is missing, or got no complete response",
                    size, page->url);
    } else if (page->signs.is_installer && t->live == NULL) {
        command_say(t->command,
                    INSTALLER_WARNING "complete it now, and then run `flyrpc apps keep %s`, so "
                                      "that the next release has the files that it writes",
                    size, page->url, t->name);
    } else if (page->signs.is_installer) {
        command_say(t->command,
                    INSTALLER_WARNING
                    "if you had completed it, bring the app's files back now, as described above",
                    size, page->url);
    } else if (status >= SERVER_ERROR && status != NOT_IMPLEMENTED) {
        command_say(t->command, "warning: %s may not work, because %.*s answers %ld: see its log",
                    t->name, size, page->url, status);
    } else if (t->live == NULL) {
        check_new_app(t, page);
    }
}

static bool has_lost_files(const struct deploy_target *t)
{
    json_t *names = shape_summary_names(t->summary, SUMMARY_REMOVED, "file");
    const bool has_lost = json_array_size(names) > 0;

    json_decref(names);
    return has_lost;
}

void front_page_add_source(struct deploy_target *t, const struct context *files)
{
    static const char *const names[] = {".git/HEAD", ".env"};
    char *text = malloc(APP_FILE_MAX);
    struct fly_error ignored = {0};

    FLY_CHECK(text != NULL);
    if (t->private_files == NULL) {
        t->private_files = persistent_hold(json_object());
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(names); i++) {
        /* Only the context of a Dockerfile includes .git. */
        if ((files->dockerfile == NULL && strcmp(names[i], ".env") != 0) ||
            ignore_excludes(&files->ignore, names[i]) ||
            json_object_get(files->withheld, names[i]) != NULL ||
            app_read(files->root, names[i], text, &ignored) != FLY_OK || text[0] == '\0') {
            continue;
        }
        if (json_object_get(t->private_files, names[i]) == NULL) {
            (void)json_object_set_new(t->private_files, names[i], json_object());
        }
        text[COMPARED_BYTES] = '\0';
        (void)json_object_set_new_nocheck(json_object_get(t->private_files, names[i]), text,
                                          json_true());
    }
    free(text);
}

/* Many apps answer 200 for every path, so only the file's own content counts. */
static void check_private_files(const struct deploy_target *t, const char *origin, int origin_size)
{
    char url[VISIT_URL_SIZE];
    char body[COMPARED_BYTES + 1];
    const char *name = NULL;
    const json_t *contents = NULL;

    json_object_foreach(t->private_files, name, contents)
    {
        (void)snprintf(url, sizeof url, "%.*s/%s", origin_size, origin, name);
        const long status = visit_get(t->command, url, body, sizeof body).status;
        if (status == 0) {
            command_say(t->command,
                        "%s was not checked: curl is missing, or got no complete response", url);
        } else if (status == OK && json_object_get(contents, body) != NULL) {
            command_say(t->command,
                        "warning: visitors can download %s: keep %.*s out of the web server's "
                        "directory, or make the server refuse it, and change any passwords in it",
                        url, (int)strcspn(name, "/"), name);
        }
    }
}

void front_page_check(const struct deploy_target *t, const Fly__V1__AppStatus *now,
                      const char *address)
{
    const Fly__V1__AppRelease *release = now->app->current;
    const bool is_due =
        t->live == NULL ? t->first_answer != FIRST_ANSWER_UNTESTED : has_lost_files(t);
    struct visit_url parts;

    if (release == NULL || release->n_processes == 0 || !visit_split_url(address, &parts)) {
        return;
    }
    check_private_files(t, address, (int)(parts.path - address));
    if (!is_due || !release->processes[0]->probe) {
        return;
    }
    struct page *page = calloc(1, sizeof *page);
    FLY_CHECK(page != NULL);
    page->origin_size = (size_t)(parts.path - address);
    (void)snprintf(page->url, sizeof page->url, "%.*s/", (int)page->origin_size, address);
    load(t->command, page);
    report(t, page);
    free(page);
}
