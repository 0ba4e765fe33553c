/* checks - runs `flyrpc doctor` with a user's token, and keeps the result for a short time. */
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "node/platform/monitoring/alerts/parts.h"
#include "node/platform/monitoring/alerts/webhook_body.h"
#include "proto/base/check.h"

enum { FRESH_MS = 5000, KEPT_MS = 60000, RUNNING_MAX = 4 };

enum { OUTPUT_MAX = 16 << 20 }; /* for the alerts of all apps at once */

static bool start(struct notify_run *run, struct front *f, const Fly__Worker__Order *order,
                  const char *token, int64_t wall_ms)
{
    struct fly_error error;

    *run = (struct notify_run){.output.result_max = OUTPUT_MAX, .began_ms = wall_ms};
    if (worker_start(&run->worker, f, order, token, -1, &error) != FLY_OK) {
        (void)fly_copy_string(run->error, sizeof run->error, error.text);
        return false;
    }
    return true;
}

bool notify_run_check(struct notify_run *run, struct front *f, const char *token, int64_t wall_ms)
{
    Fly__Worker__Check check = FLY__WORKER__CHECK__INIT;

    return start(run, f, &WORKER_ORDER(CHECK, check, &check), token, wall_ms);
}

bool notify_run_webhook(struct notify_run *run, struct front *f, const char *url,
                        const struct webhook_event *event, int64_t wall_ms)
{
    Fly__Worker__Webhook webhook = FLY__WORKER__WEBHOOK__INIT;
    char *body = event != NULL ? webhook_body(event) : NULL;

    webhook.url = (char *)(uintptr_t)url;
    webhook.body = body != NULL ? body : webhook.body;
    const bool started = start(run, f, &WORKER_ORDER(WEBHOOK, webhook, &webhook), "", wall_ms);
    free(body);
    return started;
}

bool notify_run_poll(struct notify_run *run, json_t **result)
{
    if (run->worker.pid == 0 || !deploy_worker_poll(&run->worker, &run->output)) {
        return false;
    }
    deploy_output_finish(&run->output, run->error);
    *result = run->output.result != NULL ? json_loads(run->output.result, 0, NULL) : NULL;
    deploy_output_fini(&run->output);
    run->output = (struct deploy_output){.line_count = 0};
    return true;
}

void notify_run_abandon(struct notify_run *run)
{
    if (run->worker.pid != 0) {
        deploy_worker_abandon(&run->worker);
    }
    deploy_output_fini(&run->output);
}

static void result_free(struct check_result **place)
{
    if (*place != NULL) {
        notify_run_abandon(&(*place)->run);
        free((*place)->findings);
        free((*place)->error);
        free(*place);
        *place = NULL;
    }
}

/* Takes `printed` over, which may be NULL. */
static void finish(struct check_result *r, json_t *printed, int64_t now_ms)
{
    free(r->findings);
    free(r->error);
    r->findings = json_dumps(json_object_get(printed, "findings"), JSON_COMPACT);
    r->error = r->findings == NULL ? strdup(r->run.error) : NULL;
    r->time_ms = r->run.began_ms;
    r->ended_ms = now_ms;
    json_decref(printed);
}

bool checks_turn(struct notify *n, int64_t now_ms)
{
    bool running = false;

    for (size_t i = 0; i < CHECK_CALLERS_MAX; i++) {
        struct check_result *r = n->results[i];
        json_t *printed = NULL;
        if (r != NULL && notify_run_poll(&r->run, &printed)) {
            finish(r, printed, now_ms);
        }
        if (r != NULL && r->run.worker.pid != 0) {
            running = true;
        } else if (r != NULL && now_ms - r->ended_ms > KEPT_MS) {
            result_free(&n->results[i]);
        }
    }
    return running;
}

void checks_destroy(struct notify *n)
{
    for (size_t i = 0; i < CHECK_CALLERS_MAX; i++) {
        result_free(&n->results[i]);
    }
}

/* The token's result, or a new one in place of the oldest. Counts the workers that run. */
static struct check_result *result_for(struct notify *n, const char *token, size_t *running)
{
    uint8_t hash[CHECK_TOKEN_HASH_SIZE];
    struct check_result *own = NULL;
    size_t spare = 0;
    int64_t spare_ms = INT64_MAX;

    (void)crypto_generichash(hash, sizeof hash, (const uint8_t *)token, strlen(token), NULL, 0);
    for (size_t i = 0; i < CHECK_CALLERS_MAX; i++) {
        struct check_result *r = n->results[i];
        const int64_t ended_ms = r == NULL ? -1 : r->run.worker.pid != 0 ? INT64_MAX : r->ended_ms;
        own = r != NULL && memcmp(r->token_hash, hash, sizeof hash) == 0 ? r : own;
        *running += ended_ms == INT64_MAX;
        spare = ended_ms < spare_ms ? i : spare;
        spare_ms = ended_ms < spare_ms ? ended_ms : spare_ms;
    }
    if (own == NULL) {
        result_free(&n->results[spare]);
        own = n->results[spare] = calloc(1, sizeof *own);
        FLY_CHECK(own != NULL);
        memcpy(own->token_hash, hash, sizeof hash);
    }
    return own;
}

void checks_serve(struct front *f, const struct front_request *in)
{
    struct notify *n = notify_of(f);
    Fly__V1__ChecksReply reply = FLY__V1__CHECKS_REPLY__INIT;
    const char *token = in->token != NULL ? in->token : "";
    const int64_t now_ms = in->now.boot_ms;
    size_t running = 0;

    (void)checks_turn(n, now_ms);
    struct check_result *r = result_for(n, token, &running);
    const bool stale = r->ended_ms == 0 || now_ms - r->ended_ms > FRESH_MS;
    if (stale && r->run.worker.pid == 0 && running < RUNNING_MAX) {
        if (!notify_run_check(&r->run, f, token, front_wall_ms(f, in->now))) {
            finish(r, NULL, now_ms);
        }
        n->due_ms = 0;
    }
    reply.time_ms = r->time_ms;
    reply.findings = r->findings != NULL ? r->findings : reply.findings;
    reply.error = r->error != NULL ? r->error : reply.error;
    reply.running = stale;
    rpc_call_reply(in->call, &reply.base);
}
