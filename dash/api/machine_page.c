#include "dash/api/machine_page.h"

#include <stdlib.h>
#include <string.h>

#include "client/lib/holders.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/shape_care.h"
#include "client/lib/output/shape_devices.h"
#include "dash/api/task.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/id.h"
#include "proto/model/care_wire.h"
#include "proto/model/machine.h"
#include "proto/model/teams.h"

struct fetching {
    struct machine_page page;
    struct holders holders;
};

void machine_page_read_row(struct machine_page_row *row, const struct dash_state *state,
                           uint32_t index)
{
    const struct picture *p = state->picture;

    row->index = index;
    row->details = *picture_details(p, index);
    row->devices = *picture_devices(p, index);
    row->is_host = dash_state_is_host(state, &row->machine, &row->details);
    row->care = *row->machine.care;
    row->machine.care = &row->care;
    if (row->machine.cordoned) {
        row->cordon = dash_cordons_find(&state->cordons, row->machine.slice, row->machine.name);
    }
    (void)fly_copy_string(row->region, sizeof row->region,
                          picture_region_at(p, row->machine.region)->code);
}

void machine_page_read_hosts(struct machine_page *page, struct dash_state *state)
{
    (void)pthread_mutex_lock(&state->lock);
    page->host_count = state->host_count;
    page->hosts = calloc(page->host_count + 1, sizeof *page->hosts);
    FLY_CHECK(page->hosts != NULL);
    memcpy(page->hosts, state->hosts, page->host_count * sizeof *page->hosts);
    (void)pthread_mutex_unlock(&state->lock);
}

static bool is_in_use(const struct machine_page_row *row)
{
    const struct picture_machine *m = &row->machine;

    return MACHINE_STATUS(m, !m->unreachable).memory_free_bytes != m->memory_bytes;
}

/* What only some machines have. `facts` NULL: no node stands on it, or none has told. */
static void put_extras(struct json_out *out, const struct machine_page_row *row,
                       const struct host_facts *facts)
{
    struct host_message host;
    struct device_texts devices;
    struct care_message care;

    if (facts != NULL) {
        host_facts_fill(&host, facts);
        json_out_value(out, "host", shape_host(&host.pb));
    }
    if (row->machine.cordoned) {
        json_out_text_or_null(out, "cordoned_by", row->cordon.author);
        json_out_text_or_null(out, "cordon_reason", row->cordon.reason);
    }
    device_texts_fill(&devices, &row->devices);
    json_out_value_if_any(out, "devices", shape_device_shares(devices.all, devices.free));
    json_out_value_if_any(out, "clean_s", shape_clean_time(row->care.clean_s));
    json_out_value_if_any(out, "care", shape_care(care_message_fill(&care, &row->care)));
}

static void put_machine(struct json_out *out, const char *key, const struct machine_page *page,
                        const struct machine_page_row *row, const struct holders *holders)
{
    const struct picture_machine *m = &row->machine;
    const struct machine_status status = MACHINE_STATUS(m, !m->unreachable);
    const struct host_facts *facts =
        host_facts_find(page->hosts, page->host_count, m->slice, m->name);
    const uint8_t tag[] = {(uint8_t)(m->slice >> 16), (uint8_t)(m->slice >> 8), (uint8_t)m->slice};
    char slice[2 * sizeof tag + 1];

    fly_hex_encode(tag, sizeof tag, slice);
    json_out_object(out, key);
    json_out_number(out, "index", row->index);
    json_out_text(out, "name", m->name);
    json_out_text(out, "region", row->region);
    json_out_text(out, "slice", slice);
    json_out_number(out, "cores", m->cores);
    json_out_number(out, "cores_free", m->cores_free);
    json_out_number(out, "millicores_free", status.millicores_free);
    json_out_number(out, "memory", m->memory_bytes);
    json_out_number(out, "memory_free", status.memory_free_bytes);
    json_out_bool(out, "cordoned", m->cordoned);
    json_out_text(out, "state", status.state);
    json_out_labels(out, "labels", labels_without_teams(row->details.labels));
    json_out_teams(out, "teams", row->details.labels);
    json_out_text_or_null(out, "address", facts != NULL ? facts->address : row->details.address);
    put_extras(out, row, facts);
    json_out_bool(out, "is_host", row->is_host);
    if (is_in_use(row)) {
        holders_put_json(out, holders_of(holders, slice, m->name));
    }
    json_out_close(out);
}

void machine_page_put_row(struct json_out *out, const char *key, const struct machine_page *page,
                          const struct machine_page_row *row)
{
    put_machine(out, key, page, row, &(struct holders){.count = 0});
}

/* Frees the page. `call` is NULL if its client has gone. */
static void finish(struct http_call *call, const struct machine_page *page,
                   const struct holders *holders)
{
    struct json_out out = {.makes_tree = false};

    if (call != NULL) {
        json_out_object(&out, NULL);
        json_out_array(&out, "machines");
        for (uint32_t i = 0; i < page->count; i++) {
            put_machine(&out, NULL, page, &page->rows[i], holders);
        }
        json_out_close(&out);
        json_out_members(&out, json_incref(page->more));
        json_out_close(&out);
        api_reply_text(call, 200, NULL, json_out_take_text(&out));
    }
    json_decref(page->more);
    free(page->hosts);
    free(page->rows);
}

/* The region of all machines in use, or "" if they have several. NULL: no machine is in use. */
static const char *common_region(const struct machine_page *page)
{
    const char *common = NULL;

    for (uint32_t i = 0; i < page->count; i++) {
        const struct machine_page_row *row = &page->rows[i];
        if (is_in_use(row)) {
            common = common == NULL || strcmp(common, row->region) == 0 ? row->region : "";
        }
    }
    return common;
}

/* Runs on a thread of the pool, which has the page to itself. */
static void fetch(struct task *task, struct session *session)
{
    struct fetching *x = task->user;
    const char **names = (const char **)calloc(x->page.count + 1, sizeof *names);
    size_t count = 0;

    FLY_CHECK(names != NULL);
    for (uint32_t i = 0; i < x->page.count; i++) {
        if (is_in_use(&x->page.rows[i])) {
            names[count++] = x->page.rows[i].machine.name;
        }
    }
    holders_fetch(&x->holders, session, common_region(&x->page), names, count);
    free((void *)names);
}

static void on_fetched(struct task *task)
{
    struct fetching *x = task->user;

    finish(http_find(task->api->server, task->call), &x->page, &x->holders);
    holders_fini(&x->holders);
    free(x);
    task_destroy(task);
}

void api_reply_machine_page(struct api *api, struct http_call *call, struct machine_page page)
{
    if (page.omits_holders || common_region(&page) == NULL) {
        finish(call, &page, &(struct holders){.count = 0});
        return;
    }
    struct task *task = task_create_launch(api, http_token(call), on_fetched);
    struct fetching *x = malloc(sizeof *x);
    FLY_CHECK(x != NULL);
    *x = (struct fetching){page, {.has_failed = true}};
    task->run = fetch;
    task->user = x;
    task->action.until_ms = fly_clock_boot_ms() + HOLDERS_PAGE_MS;
    task->call = http_defer(call);
    if (!task_submit(task)) {
        on_fetched(task);
    }
}
