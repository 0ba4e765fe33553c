#include "node/platform/apps/host/host_ports.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/admin/front_settings.h"
#include "node/config/config.h"
#include "node/platform/apps/host/feature_state.h"
#include "node/platform/apps/records/apps.h"
#include "node/platform/images/fetch.h"
#include "node/platform/platform_base/handler.h"
#include "proto/base/check.h"
#include "proto/base/log.h"
#include "proto/model/archive.h"
#include "proto/model/ports/audience.h"
#include "proto/model/vmid.h"

enum {
    LOOK_MS = 2000, /* addresses change, old keepers end, and failed writes are repeated */
    LINE_SIZE = FLY_SUBJECT_SIZE + FLY_NAME_SIZE + 2,
    TEXT_MAX = ARCHIVE_PIECE_MAX - LINE_SIZE, /* the host ports of further apps stay limited */
};

struct host_ports {
    char *sent;      /* the text that the agent is storing; NULL: none */
    char *confirmed; /* the text that the agent has; "": no limit; NULL: not known */
    uint8_t *old_keepers;
    size_t old_keeper_count;
    uint64_t version; /* of the inputs of the last text */
    int64_t look_ms;
    bool warned;
    bool destroyed; /* the agent's answer frees it */
};

void host_ports_create(struct front *f)
{
    app_host_state(f)->host_ports = calloc(1, sizeof *app_host_state(f)->host_ports);
    FLY_CHECK(app_host_state(f)->host_ports != NULL);
}

static void release(struct host_ports *h)
{
    if (h->destroyed && h->sent == NULL) {
        free(h->confirmed);
        free(h->old_keepers);
        free(h);
    }
}

void host_ports_destroy(struct front *f)
{
    app_host_state(f)->host_ports->destroyed = true;
    release(app_host_state(f)->host_ports);
    app_host_state(f)->host_ports = NULL;
}

/* The proxies of other edges may connect to host ports, so members count as part of the LAN. */
static void put_networks(const struct front *f, FILE *out)
{
    const struct directory *d = f->config.directory;
    char host[64];

    (void)fputs(f->config.settings != NULL ? f->config.settings->lan_networks : "", out);
    for (uint32_t i = 0; i < d->member_count && ftell(out) < TEXT_MAX / 2; i++) {
        directory_host_text(&d->members[i], host, sizeof host);
        const char *address = host + (host[0] == '[');
        (void)fprintf(out, ",%.*s", (int)strcspn(address, "]"), address);
    }
    (void)fputc('\n', out);
}

/* The contents of LAN_LIMIT_FILE, from malloc. */
static char *compose(const struct front *f)
{
    char *text = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);
    const bool lan_only = front_lan_only(f);

    FLY_CHECK(out != NULL);
    if (lan_only) {
        put_networks(f, out);
    }
    for (size_t i = 0; lan_only && i < apps_count(f) && ftell(out) < TEXT_MAX; i++) {
        const Fly__V1__App *app = apps_at(f, i);
        const struct entrance port = {
            .kind = ENTRANCE_HOST_PORT, .lan_only = true, .is_public = app->public_ports};
        if (audience_of(port) == AUDIENCE_EVERYONE) {
            (void)fprintf(out, "%s/%s\n", app->owner, app->name);
        }
    }
    FLY_CHECK(fclose(out) == 0);
    return text;
}

static void on_told(void *user, uint64_t ticket, const struct agent_told *told)
{
    struct host_ports *h = user;
    const bool stored = told->error.status == FLY_OK;

    (void)ticket;
    free(h->confirmed);
    free(h->old_keepers);
    h->confirmed = stored ? h->sent : NULL;
    h->old_keeper_count = told->bytes.size / sizeof(uint64_t);
    h->old_keepers = malloc(told->bytes.size + 1);
    FLY_CHECK(h->old_keepers != NULL);
    if (told->bytes.size > 0) {
        memcpy(h->old_keepers, told->bytes.data, told->bytes.size);
    }
    if (!stored) {
        free(h->sent);
    }
    if (!stored && !h->warned && !h->destroyed) {
        fly_log_warn("audience.not_applied", F_STR("error", told->error.text));
    }
    h->warned = !stored;
    h->sent = NULL;
    release(h);
}

void host_ports_turn(struct front *f, int64_t now_ms)
{
    struct host_ports *h = app_host_state(f)->host_ports;
    const uint64_t version = apps_version(f) + token_book_settings_version(f->config.gate.book) +
                             ((uint64_t)f->config.directory->member_count << 48);
    Fly__V1__AudienceSetting setting;

    /* A node that has not heard of the setting leaves the agent's file as it is. */
    if (f->config.platform->fetch == NULL || f->config.platform->logs == NULL || f->stopping ||
        h->sent != NULL || (version == h->version && now_ms < h->look_ms) ||
        (front_audience_tell(f, &setting) == NULL && !front_lan_only(f))) {
        return;
    }
    char *text = compose(f);
    const struct agent_upload about = {.bytes = {(const uint8_t *)text, strlen(text)}};
    const bool is_current = h->confirmed != NULL && strcmp(text, h->confirmed) == 0 &&
                            (h->old_keeper_count == 0 || text[0] == '\0');
    if (is_current ||
        fetch_ask(f->config.platform->fetch, AGENT_LAN_LIMIT, &about, on_told, h, 0)) {
        h->version = version;
        h->look_ms = now_ms + LOOK_MS;
        h->sent = is_current ? NULL : text;
    }
    if (h->sent == NULL) {
        free(text);
    }
}

static bool has_old_keeper(const struct host_ports *h, uint64_t vm)
{
    for (size_t i = 0; i < h->old_keeper_count; i++) {
        if (fly_load_u64(h->old_keepers + i * sizeof vm) == vm) {
            return true;
        }
    }
    return false;
}

void host_ports_report(const struct front *f, Fly__V1__AppReport *report)
{
    const struct host_ports *h = app_host_state(f)->host_ports;
    char line[LINE_SIZE + 1];
    uint64_t vm = 0;

    if (h == NULL || h->confirmed == NULL || h->confirmed[0] == '\0') {
        return;
    }
    (void)snprintf(line, sizeof line, "\n%s/%s\n", report->owner, report->name);
    const bool limited = strstr(h->confirmed, line) == NULL;
    for (size_t i = 0; limited && i < report->n_replicas; i++) {
        Fly__V1__AppReplica *replica = report->replicas[i];
        replica->lan_only = vmid_parse(replica->vm->id, &vm) && vmid_tag(vm) == f->config.tag &&
                            !has_old_keeper(h, vm);
    }
}
