#include "node/platform/runtime/standby/tool/qmp.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "node/platform/runtime/standby/tool/group.h"

enum { PATIENCE_S = 120, NAMES = 8, UNEXPORT_POLL_MS = 2, UNEXPORT_POLLS = 15000 };

static FILE *monitor;
static json_t *last;

/* Leaves the next message that is no event in `last`; NULL: the connection has ended. */
static void receive(void)
{
    char *line = NULL;
    size_t size = 0;

    do {
        json_decref(last);
        last = getline(&line, &size, monitor) > 0 ? json_loads(line, 0, NULL) : NULL;
    } while (json_object_get(last, "event") != NULL);
    free(line);
}

void qmp_disconnect(void)
{
    if (monitor != NULL) {
        (void)fclose(monitor);
    }
    monitor = NULL;
}

bool qmp_connect(void)
{
    const struct sockaddr_un at = {.sun_family = AF_UNIX, .sun_path = "qmp"};
    const struct timeval patience = {.tv_sec = PATIENCE_S};
    const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

    require(fd >= 0, "create a socket");
    if (connect(fd, (const struct sockaddr *)&at, sizeof at) != 0) {
        (void)close(fd);
        return false;
    }
    (void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
    qmp_disconnect();
    monitor = fdopen(fd, "r");
    require(monitor != NULL, "read from a socket");
    receive();
    return last != NULL && qmp_try("qmp_capabilities", NULL) != NULL;
}

const json_t *qmp_try(const char *command, json_t *arguments)
{
    json_t *request = json_pack("{s:s, s:o*}", "execute", command, "arguments", arguments);
    char *text = json_dumps(request, JSON_COMPACT);
    const bool sent = text != NULL && dprintf(fileno(monitor), "%s\n", text) > 0;

    free(text);
    json_decref(request);
    json_decref(last);
    last = NULL;
    if (sent) {
        receive();
    }
    return json_object_get(last, "return");
}

const json_t *qmp_run(const char *command, json_t *arguments)
{
    const json_t *result = qmp_try(command, arguments);

    if (result == NULL) {
        const char *why =
            json_string_value(json_object_get(json_object_get(last, "error"), "desc"));
        fail("qemu-storage-daemon: %s: %s", command, why != NULL ? why : "no answer");
    }
    return result;
}

const char *qmp_name(const char *kind, size_t volume)
{
    static char names[NAMES][QMP_NAME_SIZE];
    static size_t next;
    char *name = names[next++ % NAMES];

    (void)snprintf(name, QMP_NAME_SIZE, "%s%zu", kind, volume);
    return name;
}

static bool is_of_kind(const json_t *export, const char *kind)
{
    const char *id = json_string_value(json_object_get(export, "id"));

    return id != NULL && strncmp(id, kind, strlen(kind)) == 0;
}

bool qmp_has_export(const char *prefix)
{
    const json_t *all = qmp_try("query-block-exports", NULL);

    for (size_t i = 0; i < json_array_size(all); i++) {
        if (is_of_kind(json_array_get(all, i), prefix)) {
            return true;
        }
    }
    return false;
}

bool qmp_unexport(const char *kind)
{
    json_t *all = json_deep_copy(qmp_try("query-block-exports", NULL));
    const bool answered = all != NULL;

    for (size_t i = 0; i < json_array_size(all); i++) {
        json_t *export = json_array_get(all, i);
        if (is_of_kind(export, kind)) {
            (void)qmp_try(
                "block-export-del",
                json_pack("{s:O, s:s}", "id", json_object_get(export, "id"), "mode", "hard"));
        }
    }
    json_decref(all);
    for (int polls = 0; answered && polls < UNEXPORT_POLLS; polls++) {
        if (!qmp_has_export(kind)) {
            return last != NULL;
        }
        pause_ms(UNEXPORT_POLL_MS);
    }
    return false;
}
