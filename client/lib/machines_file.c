#include "client/lib/machines_file.h"

#include <stdlib.h>
#include <string.h>

#include "client/lib/output/shape_machines_file.h"
#include "client/lib/session/attempts.h"
#include "client/lib/session/pipeline.h"
#include "fly/v1/machines_file.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum {
    PART_BYTES = 512 << 10,
    BYTES_PER_MS = 500,
    PAUSE_MS = 250,
    ATTEMPTS = 3,
    HOLDINGS_MS = 3000,
    ROWS_MAX = 1 << 20
};

int64_t machines_file_extra_ms(uint64_t size)
{
    return (int64_t)(size / BYTES_PER_MS);
}

struct sending {
    ProtobufCBinaryData text;
    Fly__V1__ApplyMachinesRequest part;
    uint64_t confirmed;
};

/* Every part but the last, which changes the file. */
static bool make_part(void *user, bool ahead, struct pipeline_part *part, struct failure *failure)
{
    struct sending *s = user;
    const uint64_t offset = ahead ? s->part.offset + PART_BYTES : s->confirmed;

    (void)failure;
    if (s->text.len - offset <= PART_BYTES) {
        return false;
    }
    s->part.ahead = ahead;
    s->part.offset = offset;
    s->part.text = (ProtobufCBinaryData){PART_BYTES, s->text.data + offset};
    *part = (struct pipeline_part){
        .request = &s->part.base, .bytes = PART_BYTES, .tag = offset + PART_BYTES};
    return true;
}

static enum fly_status send_parts(struct session *session,
                                  const Fly__V1__ApplyMachinesRequest *request, int64_t timeout_ms,
                                  struct rpc_reply *reply, struct failure *failure)
{
    struct sending s = {.text = request->text, .part = *request};
    const struct pipeline_config config = {.session = session,
                                           .method = &rpc_machines_file_apply,
                                           .timeout_ms = timeout_ms,
                                           .part_bytes = PART_BYTES,
                                           .make = make_part,
                                           .user = &s};
    struct pipeline *pipeline = pipeline_create(&config);
    enum fly_status status = FLY_OK;

    s.part.upload = fly_rng_next(&session->rng) | 1;
    s.part.more = true;
    rpc_reply_fini(reply);
    failure_fini(failure);
    while (status == FLY_OK && s.text.len - s.confirmed > PART_BYTES) {
        uint64_t end = 0;
        status = pipeline_next(pipeline, reply, &end, failure);
        if (status == FLY_OK) {
            pipeline_allow(pipeline, ((const Fly__V1__ApplyMachinesReply *)reply->message)->window);
            s.confirmed = end;
            rpc_reply_fini(reply);
        }
    }
    pipeline_destroy(pipeline);
    if (status == FLY_OK) {
        s.part.more = s.part.ahead = false;
        s.part.offset = s.confirmed;
        s.part.text = (ProtobufCBinaryData){s.text.len - s.confirmed, s.text.data + s.confirmed};
        status = session_call(session, &rpc_machines_file_apply, &s.part.base, timeout_ms, reply,
                              failure);
    }
    if (status == FLY_ABORTED) { /* the peer has restarted, or the session has left it */
        status = failure->status = FLY_UNAVAILABLE;
        failure->reason = FLY__V1__REASON__REASON_BUSY;
        failure->retryable = true;
    }
    return status;
}

/* A refusal or a timeout may move the session to another edge, which lacks the earlier parts. Each
 * attempt therefore sends the whole text. */
enum fly_status machines_file_apply(struct session *session,
                                    const Fly__V1__ApplyMachinesRequest *request,
                                    int64_t timeout_ms, struct rpc_reply *reply,
                                    struct failure *failure)
{
    const int64_t until_ms =
        fly_clock_boot_ms() + timeout_ms + machines_file_extra_ms(request->text.len);
    struct attempts attempts = {0};
    bool was_connected = false;
    enum fly_status status;

    while ((status = send_parts(session, request, until_ms - fly_clock_boot_ms(), reply,
                                failure)) != FLY_OK) {
        was_connected = was_connected || failure->connected;
        attempts_count(&attempts, &rpc_machines_file_apply, failure);
        attempts.doubt = attempts.doubt && !request->plan;
        if (!session_worth_again(session, failure, was_connected) ||
            fly_clock_boot_ms() + PAUSE_MS >= until_ms || !session_pause(PAUSE_MS)) {
            status = attempts_report(&attempts, failure);
            break;
        }
        attempts_keep(&attempts, failure);
    }
    attempts_fini(&attempts);
    return status;
}

void machines_file_find_holdings(struct holdings *out, struct session *session,
                                 const Fly__V1__ApplyMachinesReply *plan, int64_t timeout_ms)
{
    const char **names = (const char **)calloc(plan->n_changes + 1, sizeof *names);
    struct holdings_query query = {
        .kinds = HOLDINGS_ALL & ~(HOLDINGS_OF(HOLDING_MISSED_BOOKING) |
                                  HOLDINGS_OF(HOLDING_CORDON) | HOLDINGS_SHARED),
        .machines = names,
        .timeout_ms = timeout_ms < HOLDINGS_MS ? timeout_ms : HOLDINGS_MS};

    FLY_CHECK(names != NULL);
    for (size_t i = 0; i < plan->n_changes; i++) {
        const Fly__V1__MachineRow *before = plan->changes[i]->before;
        const Fly__V1__MachineRow *after = plan->changes[i]->after;
        if (before != NULL && (after == NULL || strcmp(before->name, after->name) != 0 ||
                               strcmp(before->region, after->region) != 0)) {
            names[query.machine_count++] = before->name;
        }
    }
    if (query.machine_count > 0) {
        (void)holdings_fetch(out, session, &query);
    }
    free((void *)names);
}

static enum fly_status read_page(struct session *session, int64_t timeout_ms,
                                 struct machines_export *out, struct failure *failure)
{
    Fly__V1__ExportMachinesRequest request = FLY__V1__EXPORT_MACHINES_REQUEST__INIT;
    Fly__V1__ExportMachinesReply *file = &out->file;
    struct rpc_reply *pages = realloc(out->pages, (out->page_count + 1) * sizeof *pages);

    FLY_CHECK(pages != NULL);
    out->pages = pages;
    struct rpc_reply *reply = memset(&pages[out->page_count++], 0, sizeof *reply);
    request.offset = out->row_count;
    request.csv = out->as_csv;
    if (session_call_again(session, &rpc_machines_file_export, &request.base, timeout_ms, reply,
                           failure) != FLY_OK) {
        return failure->status;
    }
    const Fly__V1__ExportMachinesReply *page = (const Fly__V1__ExportMachinesReply *)reply->message;
    if (out->page_count == 1 && page->machines <= ROWS_MAX) {
        *file = *page;
        file->n_rows = 0;
        file->rows = (Fly__V1__MachineRow **)calloc((size_t)page->machines + 1, sizeof(void *));
        FLY_CHECK(file->rows != NULL);
    }
    const size_t count = out->as_csv ? page->csv_rows : page->n_rows;
    const bool lacks_csv = out->as_csv && (page->csv.len == 0 || page->n_rows > 0);

    out->as_csv &= !lacks_csv;
    if (lacks_csv || page->version != file->version || count > file->machines - out->row_count ||
        (count == 0 && file->machines > 0)) {
        return failure_set(failure, FLY_ABORTED, "the machines file changed while it was read");
    }
    out->row_count += (uint32_t)count;
    for (size_t i = 0; i < page->n_rows; i++) {
        file->rows[file->n_rows++] = page->rows[i];
    }
    return FLY_OK;
}

enum fly_status machines_file_export(struct session *session, int64_t timeout_ms,
                                     struct machines_export *out, struct failure *failure)
{
    enum fly_status status = FLY_ABORTED;

    for (int i = 0; i < ATTEMPTS && status == FLY_ABORTED; i++) {
        machines_export_fini(out);
        do {
            failure_fini(failure);
            status = read_page(session, timeout_ms, out, failure);
        } while (status == FLY_OK && out->row_count < out->file.machines);
    }
    return status;
}

static ProtobufCBinaryData csv_of(const struct rpc_reply *page)
{
    return ((const Fly__V1__ExportMachinesReply *)page->message)->csv;
}

char *machines_export_csv(const struct machines_export *export)
{
    size_t size = 0;

    if (!export->as_csv) {
        return shape_machines_csv(&export->file);
    }
    for (size_t i = 0; i < export->page_count; i++) {
        size += csv_of(&export->pages[i]).len;
    }
    char *text = malloc(size + 1);
    char *end = text;
    FLY_CHECK(text != NULL);
    for (size_t i = 0; i < export->page_count; i++) {
        end = mempcpy(end, csv_of(&export->pages[i]).data, csv_of(&export->pages[i]).len);
    }
    *end = '\0';
    return text;
}

void machines_export_fini(struct machines_export *export)
{
    for (size_t i = 0; i < export->page_count; i++) {
        rpc_reply_fini(&export->pages[i]);
    }
    free(export->pages);
    free((void *)export->file.rows);
    *export = (struct machines_export){.as_csv = export->as_csv};
}

enum fly_status machines_export_check(const Fly__V1__ExportMachinesReply *file,
                                      struct failure *failure)
{
    if (file->current) {
        return FLY_OK;
    }
    if (file->damaged) {
        *failure = (struct failure){
            .status = FLY_DATA_LOSS,
            .connected = true,
            .message = "most peers have lost their copies of the machines file, so its latest "
                       "version may be lost",
            .hint = "apply the file again, or restore a backup"};
    } else {
        *failure = (struct failure){
            .status = FLY_UNAVAILABLE,
            .reason = FLY__V1__REASON__REASON_OWNER_UNREACHABLE,
            .retryable = true,
            .connected = true,
            .message = "too few peers answer to rule out a later version of the machines file",
            .hint = "`flyrpc members` shows which peers are down"};
    }
    return failure->status;
}
