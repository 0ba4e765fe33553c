#include "node/platform/apps/host/host_ports.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/admin/front_settings.h"
#include "node/config/config.h"
#include "node/platform/apps/host/feature_state.h"
#include "node/platform/apps/records/app_guard.h"
#include "node/platform/apps/records/apps.h"
#include "node/platform/apps/records/shared_state.h"
#include "node/platform/images/fetch.h"
#include "node/platform/net/proxy/ingress.h"
#include "node/platform/platform_base/handler.h"
#include "node/platform/runtime/keeper/net/port_guard.h"
#include "proto/base/check.h"
#include "proto/base/log.h"
#include "proto/model/archive.h"
#include "proto/model/ports/audience.h"
#include "proto/model/vmid.h"

enum {
    LOOK_MS = 2000,     /* addresses change, old keepers end, and failed writes are repeated */
    REPLACE_MS = 60000, /* for one keeper, before the next is replaced or it is tried again */
    LINE_SIZE = FLY_SUBJECT_SIZE + FLY_NAME_SIZE + 2,
    TEXT_MAX = ARCHIVE_PIECE_MAX - 2 * LINE_SIZE, /* the host ports of further apps stay limited */
};

/* One of the agent's files for keepers. */
struct port_file {
    char *sent;      /* the text that the agent is storing; NULL: none */
    char *confirmed; /* the text that the agent has; "": no file; NULL: not known */
    uint8_t *old_keepers;
    size_t old_keeper_count;
    uint64_t version; /* of the inputs of the last text */
    int64_t look_ms;
    bool warned;
};

enum { LAN_LIMIT, GUARD, FILES };

struct host_ports {
    struct port_file files[FILES];
    uint64_t replaced_vm; /* whose old keeper was last told to go */
    int64_t replaced_ms;
    bool destroyed; /* the agent's last answer frees it */
};

void host_ports_create(struct front *f)
{
    app_host_state(f)->host_ports = calloc(1, sizeof *app_host_state(f)->host_ports);
    FLY_CHECK(app_host_state(f)->host_ports != NULL);
}

static void release(struct host_ports *h)
{
    if (h->destroyed && h->files[LAN_LIMIT].sent == NULL && h->files[GUARD].sent == NULL) {
        for (size_t i = 0; i < FILES; i++) {
            free(h->files[i].confirmed);
            free(h->files[i].old_keepers);
        }
        free(h);
    }
}

void host_ports_destroy(struct front *f)
{
    app_host_state(f)->host_ports->destroyed = true;
    release(app_host_state(f)->host_ports);
    app_host_state(f)->host_ports = NULL;
}

/* The proxies of other edges may connect to host ports. */
static void put_members(const struct front *f, FILE *out)
{
    const struct directory *d = f->config.directory;
    char host[64];

    for (uint32_t i = 0; i < d->member_count && ftell(out) < TEXT_MAX / 2; i++) {
        directory_host_text(&d->members[i], host, sizeof host);
        const char *address = host + (host[0] == '[');
        (void)fprintf(out, ",%.*s", (int)strcspn(address, "]"), address);
    }
}

static void put_lan_limit(const struct front *f, FILE *out)
{
    if (!front_lan_only(f)) {
        return;
    }
    (void)fputs(f->config.settings != NULL ? f->config.settings->lan_networks : "", out);
    put_members(f, out);
    (void)fputc('\n', out);
    for (size_t i = 0; i < apps_count(f) && ftell(out) < TEXT_MAX; i++) {
        const Fly__V1__App *app = apps_at(f, i);
        const struct entrance port = {
            .kind = ENTRANCE_HOST_PORT, .lan_only = true, .is_public = app->public_ports};
        if (audience_of(port) == AUDIENCE_EVERYONE) {
            (void)fprintf(out, "%s/%s\n", app->owner, app->name);
        }
    }
}

struct guard_list {
    const struct front *f;
    FILE *out;
};

static void put_guarded(void *user, const Fly__V1__DomainRecord *r)
{
    const struct guard_list *list = user;

    if (ftell(list->out) >= TEXT_MAX) {
        return;
    }
    if (ftell(list->out) == 0) {
        (void)fprintf(list->out, "%u", geteuid());
        if (ingress_hosts_port(list->f->config.platform->ingress) == 0) {
            put_members(list->f, list->out);
        }
        (void)fputc('\n', list->out);
    }
    (void)fprintf(list->out, "%s/%s\n", r->owner, r->app);
    if (ftell(list->out) >= TEXT_MAX) {
        (void)fputs(PORT_GUARD_ALL "\n", list->out);
    }
}

/* The contents of LAN_LIMIT_FILE or PORT_GUARD_FILE, from malloc. */
static char *compose(const struct front *f, size_t which)
{
    char *text = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);

    FLY_CHECK(out != NULL);
    if (which == LAN_LIMIT) {
        put_lan_limit(f, out);
    } else {
        app_guard_each(f, put_guarded, &(struct guard_list){f, out});
    }
    FLY_CHECK(fclose(out) == 0);
    return text;
}

static void on_told(void *user, uint64_t which, const struct agent_told *told)
{
    struct host_ports *h = user;
    struct port_file *file = &h->files[which];
    const bool stored = told->error.status == FLY_OK;

    free(file->confirmed);
    free(file->old_keepers);
    file->confirmed = stored ? file->sent : NULL;
    file->old_keeper_count = told->bytes.size / sizeof(uint64_t);
    file->old_keepers = malloc(told->bytes.size + 1);
    FLY_CHECK(file->old_keepers != NULL);
    if (told->bytes.size > 0) {
        memcpy(file->old_keepers, told->bytes.data, told->bytes.size);
    }
    if (!stored) {
        free(file->sent);
    }
    if (!stored && !file->warned && !h->destroyed) {
        fly_log_warn("audience.not_applied", F_STR("error", told->error.text));
    }
    file->warned = !stored;
    file->sent = NULL;
    release(h);
}

static void update(struct front *f, size_t which, uint64_t version, int64_t now_ms)
{
    struct host_ports *h = app_host_state(f)->host_ports;
    struct port_file *file = &h->files[which];

    if (file->sent != NULL || (version == file->version && now_ms < file->look_ms)) {
        return;
    }
    char *text = compose(f, which);
    const struct agent_upload about = {.bytes = {(const uint8_t *)text, strlen(text)}};
    const bool is_current = file->confirmed != NULL && strcmp(text, file->confirmed) == 0 &&
                            (file->old_keeper_count == 0 || text[0] == '\0');
    if (is_current ||
        fetch_ask(f->config.platform->fetch, which == GUARD ? AGENT_PORT_GUARD : AGENT_LAN_LIMIT,
                  &about, on_told, h, which)) {
        file->version = version;
        file->look_ms = now_ms + LOOK_MS;
        file->sent = is_current ? NULL : text;
        if (which == GUARD && !is_current && file->old_keeper_count > 0) {
            reconciler_of(f)->shares_version++; /* see host_ports_mark_unguarded */
        }
    }
    if (file->sent == NULL) {
        free(text);
    }
}

void host_ports_turn(struct front *f, int64_t now_ms)
{
    const uint64_t version = apps_version(f) + token_book_settings_version(f->config.gate.book) +
                             ((uint64_t)f->config.directory->member_count << 48);
    Fly__V1__AudienceSetting setting;

    if (f->config.platform->fetch == NULL || f->config.platform->logs == NULL || f->stopping) {
        return;
    }
    /* A node that has not heard of the setting leaves the agent's file as it is. */
    if (front_audience_tell(f, &setting) != NULL || front_lan_only(f)) {
        update(f, LAN_LIMIT, version, now_ms);
    }
    update(f, GUARD, version + app_guard_version(f), now_ms);
}

static bool has_old_keeper(const struct port_file *file, uint64_t vm)
{
    for (size_t i = 0; i < file->old_keeper_count; i++) {
        if (fly_load_u64(file->old_keepers + i * sizeof vm) == vm) {
            return true;
        }
    }
    return false;
}

static bool has_line(const struct port_file *file, const char *line)
{
    return file->confirmed != NULL && strstr(file->confirmed, line) != NULL;
}

static bool is_guarded(const struct port_file *guard, const char *owner, const char *name)
{
    char line[LINE_SIZE + 1];

    (void)snprintf(line, sizeof line, "\n%s/%s\n", owner, name);
    return has_line(guard, line) || has_line(guard, "\n" PORT_GUARD_ALL "\n");
}

void host_ports_mark_unguarded(const struct front *f, const Fly__V1__App *app,
                               Fly__V1__AppReplica *const *replicas, size_t count, int64_t now_ms)
{
    const struct host_ports *h = app_host_state(f)->host_ports;
    uint64_t vm = 0;

    if (h == NULL || h->files[GUARD].old_keeper_count == 0 ||
        !is_guarded(&h->files[GUARD], app->owner, app->name) ||
        (has_old_keeper(&h->files[GUARD], h->replaced_vm) &&
         now_ms < h->replaced_ms + REPLACE_MS)) {
        return;
    }
    for (size_t i = 0; i < count; i++) {
        const Fly__V1__Vm *one = replicas[i]->vm;
        if (one->state == FLY__V1__VM_STATE__VM_STATE_STARTED && vmid_parse(one->id, &vm) &&
            has_old_keeper(&h->files[GUARD], vm)) {
            replicas[i]->ignores_guard = true;
            return;
        }
    }
}

void host_ports_note_restart(struct front *f, uint64_t vm, int64_t now_ms)
{
    struct host_ports *h = app_host_state(f)->host_ports;

    if (h != NULL && has_old_keeper(&h->files[GUARD], vm)) {
        h->replaced_vm = vm;
        h->replaced_ms = now_ms;
    }
}

void host_ports_report(const struct front *f, Fly__V1__AppReport *report)
{
    const struct host_ports *h = app_host_state(f)->host_ports;
    char line[LINE_SIZE + 1];
    uint64_t vm = 0;

    if (h == NULL) {
        return;
    }
    const struct port_file *limit = &h->files[LAN_LIMIT];
    const struct port_file *guard = &h->files[GUARD];
    (void)snprintf(line, sizeof line, "\n%s/%s\n", report->owner, report->name);
    const bool limited = has_line(limit, "\n") && !has_line(limit, line);
    const bool guarded = is_guarded(guard, report->owner, report->name);
    for (size_t i = 0; i < report->n_replicas; i++) {
        Fly__V1__AppReplica *replica = report->replicas[i];
        if (vmid_parse(replica->vm->id, &vm) && vmid_tag(vm) == f->config.tag) {
            replica->lan_only = limited && !has_old_keeper(limit, vm);
            replica->ignores_guard = guarded && has_old_keeper(guard, vm);
            replica->guarded = guarded && !replica->ignores_guard;
        }
    }
}
