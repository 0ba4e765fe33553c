#include "proto/model/app/extra_server.h"

#include <stdio.h>
#include <string.h>

#include "proto/base/check.h"

enum {
    APP_NAME_MAX = 40, /* leaves room for the label within FLY_NAMED_MAX */
    NAME_TEXT_SIZE = 1024,
};

bool extra_server_is(const char *labels)
{
    const char *found = strstr(labels, EXTRA_SERVER_LABEL);

    return found != NULL && strcspn(found + strlen(EXTRA_SERVER_LABEL), ",") == 0;
}

void extra_server_volume_name(const char *app, const char *service, const char *path,
                              char out[static VOLUME_NAME_SIZE])
{
    char text[NAME_TEXT_SIZE];

    (void)snprintf(text, sizeof text, "%s_%s_%s", app, service, path);
    volume_name_from(text, out);
}

static bool is_anonymous(const Fly__V1__Workload *w, const Fly__V1__Volume *volume)
{
    char name[VOLUME_NAME_SIZE] = "";

    if (w->service != NULL && w->release != NULL) {
        extra_server_volume_name(w->release->app, w->service->process, volume->path, name);
    }
    return !volume->read_only && strcmp(volume->name, name) == 0;
}

bool extra_server_is_possible(const Fly__V1__Workload *w)
{
    bool has_anonymous = false;

    for (size_t i = 0; i < w->n_volumes; i++) {
        const Fly__V1__Volume *v = w->volumes[i];
        const bool is_project_file = v->seed[0] != '\0' && v->subpath[0] != '\0';
        if (is_anonymous(w, v)) {
            has_anonymous = true;
        } else if (!v->read_only && !is_project_file) {
            return false;
        }
    }
    return has_anonymous && strlen(w->release->app) <= APP_NAME_MAX &&
           (w->container == NULL || !w->container->read_only);
}

/* The word may be a shell's command line, which then begins with the program. */
static bool names_server(const char *word)
{
    static const char *const programs[] = {"redis-server", "valkey-server", "keydb-server",
                                           "postgres",     "mariadbd",      "mysqld"};
    const size_t end = strcspn(word, " \n");
    size_t start = end;

    while (start > 0 && word[start - 1] != '/') {
        start--;
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(programs); i++) {
        if (strlen(programs[i]) == end - start &&
            strncmp(word + start, programs[i], end - start) == 0) {
            return true;
        }
    }
    return false;
}

/* Elsewhere in a command, such a word is the name of a host or a user. */
bool extra_server_is_in_command(const Fly__V1__Workload *w)
{
    for (size_t i = 0; i < w->n_command; i++) {
        const char *before = i > 0 ? w->command[i - 1] : "--";
        if ((strcmp(before, "--") == 0 || strcmp(before, "-c") == 0 ||
             strstr(before, "entrypoint") != NULL) &&
            names_server(w->command[i])) {
            return true;
        }
    }
    return false;
}

const Fly__V1__Workload *extra_server_workload(const Fly__V1__Workload *w, struct extra_server *out)
{
    out->workload = *w;
    out->workload.volumes = out->volumes;
    out->workload.n_volumes = 0;
    out->workload.disposable = out->disposable;
    for (size_t i = 0; i < w->n_disposable; i++) {
        out->disposable[i] = w->disposable[i];
    }
    for (size_t i = 0; i < w->n_volumes; i++) {
        if (is_anonymous(w, w->volumes[i])) {
            out->disposable[out->workload.n_disposable++] = w->volumes[i]->path;
        } else {
            out->volumes[out->workload.n_volumes++] = w->volumes[i];
        }
    }
    out->directories = out->workload.n_disposable - w->n_disposable;
    return &out->workload;
}
