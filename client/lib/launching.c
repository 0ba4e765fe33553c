#include "client/lib/launching.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/random.h>

#include "client/lib/session/attempts.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/id.h"
#include "proto/model/region_list.h"

enum { TAGS_TIMEOUT_MS = 2000, LAST_TRY_MS = 200 };

struct run {
    struct session *session;
    const struct launching_spec *spec;
    struct launching_result *result;
    struct outcome outcome;
    struct attempts attempts;
    struct launching_avoid avoid;
    struct launching_avoid misdated; /* slices that have refused the time of a fresh key */
    int64_t deadline_ms;
};

static bool usable(const Fly__V1__RegionTag *tag)
{
    return tag->tag >= 1 && tag->tag <= FLY_TAG_MAX;
}

/* `region`: a word of the spec's list. */
static bool of_region(const Fly__V1__RegionTag *tag, const char *region)
{
    return usable(tag) && (strcasecmp(tag->region, region) == 0 || region_is_any(region));
}

static bool fits(const Fly__V1__RegionTag *tag, const char *region,
                 const struct launching_spec *spec)
{
    return of_region(tag, region) &&
           tag->cores_free_max >= RESERVED(spec).millicores / MILLICORES &&
           tag->memory_free_max_bytes >= RESERVED(spec).memory_bytes;
}

static bool avoided(const Fly__V1__RegionTag *tag, const struct launching_avoid *avoid)
{
    for (size_t i = 0; i < avoid->count; i++) {
        if (avoid->tags[i] == tag->tag) {
            return true;
        }
    }
    return false;
}

enum rule { RULE_FITS_ELSEWHERE, RULE_FITS, RULE_OF_REGION, RULE_USABLE, RULE_COUNT };

static bool takes(enum rule rule, const Fly__V1__RegionTag *tag, const char *region,
                  const struct launching_spec *spec, const struct launching_avoid *avoid)
{
    switch (rule) {
    case RULE_FITS_ELSEWHERE:
        return fits(tag, region, spec) && !avoided(tag, avoid);
    case RULE_FITS:
        return fits(tag, region, spec);
    case RULE_OF_REGION:
        return of_region(tag, region);
    case RULE_USABLE:
        return usable(tag);
    case RULE_COUNT:
        break;
    }
    return false;
}

/* Above 0: the packing prefers a to b. */
static int compare(const Fly__V1__RegionTag *a, const Fly__V1__RegionTag *b,
                   enum vm_packing packing)
{
    int more = (a->cores_free_max > b->cores_free_max) - (a->cores_free_max < b->cores_free_max);

    return packing == PACKING_SPREAD ? more : packing == PACKING_BINPACK ? -more : 0;
}

uint32_t launching_pick_tag(Fly__V1__RegionTag *const *tags, size_t count,
                            const struct launching_spec *spec, const struct launching_avoid *avoid,
                            struct fly_rng *rng)
{
    char region[REGION_WORD_SIZE];

    for (enum rule rule = 0; rule < RULE_COUNT; rule++) {
        for (const char *at = spec->region; word_list_next(&at, region);) {
            const Fly__V1__RegionTag *picked = NULL;
            uint64_t seen = 0; /* as good as it */
            for (size_t i = 0; i < count; i++) {
                int better = picked == NULL ? 1 : compare(tags[i], picked, spec->packing);
                if (better < 0 || !takes(rule, tags[i], region, spec, avoid)) {
                    continue;
                }
                seen = better > 0 ? 1 : seen + 1;
                if (fly_rng_below(rng, seen) == 0) {
                    picked = tags[i];
                }
            }
            if (picked != NULL) {
                return picked->tag;
            }
        }
    }
    return 0;
}

bool launching_other_room(Fly__V1__RegionTag *const *tags, size_t count,
                          const struct launching_spec *spec, uint32_t home)
{
    char region[REGION_WORD_SIZE];

    for (const char *at = spec->region; word_list_next(&at, region);) {
        for (size_t i = 0; i < count; i++) {
            if (fits(tags[i], region, spec) && tags[i]->tag != home) {
                return true;
            }
        }
    }
    return false;
}

static void mint(struct run *run, uint32_t tag)
{
    struct launching_result *result = run->result;
    uint8_t random[FLY_KEY_SIZE];
    char text[2 * sizeof random + 1];

    FLY_CHECK(getrandom(random, sizeof random, 0) == (ssize_t)sizeof random);
    if (tag != 0) {
        key_mint(&result->key, tag, (uint32_t)(session_wall_ms(run->session) / 1000), random);
    } else {
        /* an edge that knows no slice: a key at home in the root slice works with every edge */
        fly_hex_encode(random, sizeof random, text);
        FLY_CHECK(key_from_text(text, &result->key));
    }
    result->has_key = true;
}

/* Negative while only the allowance for distance is left, which the session adds. */
static int64_t left_ms(const struct run *run)
{
    return run->deadline_ms - fly_clock_boot_ms();
}

/* The first key: from HELLO's tags, else from those that the list of regions brings. */
static enum fly_status mint_first(struct run *run)
{
    struct session *session = run->session;
    struct failure *failure = &run->result->failure;
    enum fly_status status = session_connect(session, left_ms(run), failure);
    uint32_t tag = 0;

    if (status != FLY_OK) {
        return status;
    }
    tag = launching_pick_tag(session->hello->tags, session->hello->n_tags, run->spec, &run->avoid,
                             &session->rng);
    if (tag == 0) {
        Fly__V1__RegionsRequest request = FLY__V1__REGIONS_REQUEST__INIT;
        struct rpc_reply reply = {0};
        int64_t timeout_ms = left_ms(run) < TAGS_TIMEOUT_MS ? left_ms(run) : TAGS_TIMEOUT_MS;
        /* a token for launches need not be one for regions: a refusal changes nothing */
        if (session_call(session, &rpc_edge_regions, &request.base, timeout_ms, &reply, NULL) ==
            FLY_OK) {
            const Fly__V1__RegionsReply *regions = (const Fly__V1__RegionsReply *)reply.message;
            tag = launching_pick_tag(regions->tags, regions->n_tags, run->spec, &run->avoid,
                                     &session->rng);
        }
        rpc_reply_fini(&reply);
    }
    mint(run, tag);
    return FLY_OK;
}

static void mint_again(struct run *run)
{
    const Fly__V1__Refusal *refusal = run->result->failure.refusal;
    const struct fly_key *key = &run->result->key;
    /* a fresh key that is too old, or of the future, met a wrong clock: only the root slice's are
     * without an age */
    const uint32_t reason = run->result->failure.reason;
    const bool aged = reason == FLY__V1__REASON__REASON_KEY_EXPIRED ||
                      reason == FLY__V1__REASON__REASON_KEY_INVALID;

    if (key_minted(key) && run->avoid.count < LAUNCHING_AVOID_MAX) {
        run->avoid.tags[run->avoid.count++] = key_home(key, 0);
        if (aged) {
            run->misdated.tags[run->misdated.count++] = key_home(key, 0);
        }
    }
    mint(run, refusal == NULL || aged
                  ? 0
                  : launching_pick_tag(refusal->tags, refusal->n_tags, run->spec, &run->avoid,
                                       &run->session->rng));
}

static char *text_or_empty(const char *text)
{
    return (char *)(uintptr_t)(text != NULL ? text : protobuf_c_empty_string);
}

void launching_fill_request(const struct launching_spec *spec, char *names[static REGION_LIST_MAX],
                            Fly__V1__LaunchRequest *request)
{
    const struct launching_candidates *named = spec->candidates;

    fly__v1__launch_request__init(request);
    request->arch = text_or_empty(spec->arch);
    request->labels = text_or_empty(spec->labels);
    request->not_with = text_or_empty(spec->not_with);
    request->where = text_or_empty(spec->where);
    request->devices = text_or_empty(spec->devices);
    request->owner = text_or_empty(spec->owner);
    request->candidates = names;
    for (; named != NULL && request->n_candidates < named->count; request->n_candidates++) {
        names[request->n_candidates] = (char *)(uintptr_t)named->names[request->n_candidates];
    }
    /* protobuf-c's structs know no const; packing only reads */
    request->region = (char *)(uintptr_t)spec->region;
    request->name = (char *)(uintptr_t)spec->name;
    request->cores = spec->cores;
    request->ttl_s = spec->ttl_s;
    request->memory_bytes = spec->memory_bytes;
    RESERVATION_SET(request, spec->reservation);
    request->whole_machine = spec->whole_machine;
    request->reserved = spec->reserves;
    request->lease_s = spec->lease_s;
    request->holder = spec->holder;
    request->packing = (Fly__V1__Packing)spec->packing;
    request->only_existing = spec->only_existing;
    request->ticket = text_or_empty(spec->ticket);
    request->newcomer = spec->newcomer;
    request->urgent = spec->urgent;
    request->starts_at_ms = spec->starts_ms;
    request->ends_at_ms = spec->ends_ms;
    request->nested = spec->nested;
    request->take = spec->take;
    request->moves = text_or_empty(spec->moves);
    request->maintenance = spec->maintenance;
}

size_t launching_fill_parts(const struct launching_spec *spec, struct launching_parts *out)
{
    FLY_CHECK(spec->more_count < FLY_PARTS_MAX);
    for (size_t i = 0; i < spec->more_count; i++) {
        out->list[i] = &out->each[i].part;
        fly__v1__launch_part__init(out->list[i]);
        launching_fill_request(&spec->more[i], out->each[i].names, &out->each[i].launch);
        out->list[i]->launch = &out->each[i].launch;
        out->list[i]->count = spec->more[i].count;
    }
    return spec->more_count;
}

void launching_fill_demand(const struct launching_spec *spec, struct launching_demand *out)
{
    fly__v1__demand__init(&out->pb);
    launching_fill_request(spec, out->names, &out->launch);
    out->pb.launch = &out->launch;
    out->pb.count = spec->count;
    out->pb.more_parts = out->parts.list;
    out->pb.n_more_parts = launching_fill_parts(spec, &out->parts);
    out->pb.partial = spec->partial;
    out->pb.program = spec->workload.size > 0;
}

uint32_t launching_count(const struct launching_spec *spec)
{
    uint32_t count = spec->count > 0 ? spec->count : 1;

    for (size_t i = 0; i < spec->more_count; i++) {
        count += spec->more[i].count > 0 ? spec->more[i].count : 1;
    }
    return count;
}

static enum fly_status try_once(struct run *run)
{
    struct launching_result *result = run->result;
    Fly__V1__LaunchRequest request;
    Fly__V1__RunRequest run_request = FLY__V1__RUN_REQUEST__INIT;
    const struct fly_bytes *workload = &run->spec->workload;
    char *names[REGION_LIST_MAX];
    struct launching_parts parts;

    /* An edge of the previous release would make an ordinary launch of it. */
    if (run->spec->take || run->spec->moves != NULL) {
        const enum fly_status status =
            session_requires(run->session, run->spec->take ? CHANGE_GUESTS : CHANGE_MOVED_BOOKINGS,
                             left_ms(run), &result->failure);
        if (status != FLY_OK) {
            return status;
        }
    }
    if (!result->has_key) {
        enum fly_status status = mint_first(run);
        if (status != FLY_OK) {
            return status;
        }
    }
    launching_fill_request(run->spec, names, &request);
    request.key = (ProtobufCBinaryData){sizeof result->key.bytes, result->key.bytes};
    run_request.launch = &request;
    run_request.workload =
        (ProtobufCBinaryData){workload->size, (uint8_t *)(uintptr_t)workload->data};
    run_request.count = run->spec->count;
    run_request.partial = run->spec->partial;
    run_request.only_if_all_fit = run->spec->only_if_all_fit;
    run_request.more_parts = parts.list;
    run_request.n_more_parts = launching_fill_parts(run->spec, &parts);
    bool many = launching_count(run->spec) > 1;
    bool runs = workload->size > 0;
    return session_call(run->session,
                        many   ? &rpc_edge_launch_many
                        : runs ? &rpc_edge_run
                               : &rpc_edge_launch,
                        many || runs ? &run_request.base : &request.base, left_ms(run),
                        &result->reply, &result->failure);
}

/* A slice that has refused the time of one key would refuse the next, so the root slice's key is
 * kept, even while that slice does not answer. */
static bool has_other_room(const struct run *run, const Fly__V1__Refusal *refusal)
{
    const struct fly_key *key = &run->result->key;
    const uint32_t home = key_minted(key) ? key_home(key, 0) : 0;

    if (((run->spec->where != NULL && run->spec->where[0] != '\0') || run->spec->more_count > 0 ||
         run->spec->starts_ms != 0 || refusal->cause == FLY__V1__CAUSE__CAUSE_EARLIER_WAITERS) &&
        refusal->reason != FLY__V1__REASON__REASON_OWNER_UNREACHABLE) {
        return false; /* the tags say nothing about labels, other parts or the line */
    }
    for (size_t i = 0; i < refusal->n_tags; i++) {
        if (!avoided(refusal->tags[i], &run->misdated) &&
            launching_other_room(&refusal->tags[i], 1, run->spec, home)) {
            return true;
        }
    }
    return false;
}

/* A try that is cut short would turn a clear refusal into an unknown outcome. */
static bool has_time(const struct run *run)
{
    const int64_t tenth_ms = run->spec->timeout_ms / 10;

    return session_timeout(run->session, left_ms(run)) >
           (tenth_ms < LAST_TRY_MS ? tenth_ms : LAST_TRY_MS);
}

static struct outcome_try describe(const struct run *run, enum fly_status status)
{
    const struct failure *failure = &run->result->failure;
    struct outcome_try ended = {.status = status};

    if (status == FLY_OK) {
        ended.connected = ended.sent = true;
        return ended;
    }
    ended.reason = failure->reason;
    /* The edge has already waited for the line's next keeper. */
    ended.retryable =
        failure->retryable && failure_cause(failure) != FLY__V1__CAUSE__CAUSE_EARLIER_WAITERS;
    ended.connected = failure->connected;
    ended.sent = failure->sent;
    ended.settled = failure->refusal != NULL && failure->refusal->settled;
    if (failure->refusal != NULL && run->result->has_key) {
        ended.other_room = has_other_room(run, failure->refusal);
    }
    return ended;
}

static enum fly_status no_vm(struct launching_result *result)
{
    result->failure = (struct failure){.status = FLY_INTERNAL, .connected = true, .sent = true};
    (void)fly_copy_string(result->failure.message, sizeof result->failure.message,
                          "the edge reported success but returned no VM");
    return FLY_INTERNAL;
}

/* An OK that holds no VM is no OK: the outcome is not known. */
static enum fly_status check_reply(const struct run *run, enum fly_status status)
{
    struct launching_result *result = run->result;

    if (status != FLY_OK) {
        return status;
    }
    if (launching_count(run->spec) > 1) {
        result->many = (const Fly__V1__LaunchManyReply *)result->reply.message;
        if (result->many != NULL && result->many->n_vms > 0 &&
            result->many->n_vms <= launching_count(run->spec)) {
            return FLY_OK;
        }
        result->many = NULL;
        return no_vm(result);
    }
    result->launched = (const Fly__V1__LaunchReply *)result->reply.message;
    if (result->launched != NULL && result->launched->vm != NULL &&
        result->launched->vm->id[0] != '\0') {
        return FLY_OK;
    }
    result->launched = NULL;
    return no_vm(result);
}

static void run_tries(struct session *session, const struct launching_spec *spec,
                      struct launching_result *result)
{
    int64_t start_ms = fly_clock_boot_ms();
    struct run run = {.session = session,
                      .spec = spec,
                      .result = result,
                      .deadline_ms = start_ms + spec->timeout_ms};

    *result =
        (struct launching_result){.has_key = spec->key_given || spec->key_kept, .key = spec->key};
    outcome_init(&run.outcome, spec->key_given, run.deadline_ms);
    for (;;) {
        int64_t pause_ms = 0;
        enum fly_status status = check_reply(&run, try_once(&run));
        struct outcome_try ended = describe(&run, status);
        run.outcome.deadline_ms = session_deadline(session, run.deadline_ms);
        result->end =
            outcome_next(&run.outcome, &ended, fly_clock_boot_ms(), &session->rng, &pause_ms);
        if (result->end != OUTCOME_AGAIN_SAME && result->end != OUTCOME_AGAIN_FRESH) {
            break;
        }
        if (session_stopped(session) || !session_pause(pause_ms) || !has_time(&run)) {
            result->end = run.outcome.doubt ? OUTCOME_UNKNOWN : OUTCOME_NOT_DONE;
            break;
        }
        if (result->end == OUTCOME_AGAIN_FRESH) {
            mint_again(&run);
        }
        rpc_reply_fini(&result->reply);
        /* One slice that is full, or that refuses a key, says nothing about a fresh key. */
        if (result->end == OUTCOME_AGAIN_SAME || status == FLY_UNAVAILABLE) {
            attempts_keep(&run.attempts, &result->failure);
        }
        failure_fini(&result->failure);
    }
    if (result->end != OUTCOME_OK) {
        run.attempts.doubt = result->end == OUTCOME_UNKNOWN;
        (void)attempts_report(&run.attempts, &result->failure);
    }
    attempts_fini(&run.attempts);
    result->tries = run.outcome.tries;
    uint32_t tries = result->launched != NULL ? result->launched->tries
                     : result->many != NULL   ? result->many->tries
                                              : 0;
    result->tries += tries > 1 ? tries - 1 : 0;
    result->elapsed_ms = fly_clock_boot_ms() - start_ms;
}

/* Returns whether the key's home has answered. */
static bool cancel_key(struct session *session, const struct launching_spec *spec,
                       struct fly_key key, bool *launched)
{
    Fly__V1__CancelRequest request = FLY__V1__CANCEL_REQUEST__INIT;
    enum fly_status status;

    request.key = (ProtobufCBinaryData){sizeof key.bytes, key.bytes};
    do {
        struct rpc_reply reply = {0};
        status =
            session_call(session, &rpc_edge_cancel, &request.base, spec->timeout_ms, &reply, NULL);
        *launched = status == FLY_OK && ((const Fly__V1__CancelReply *)reply.message)->launched;
        rpc_reply_fini(&reply);
    } while ((status == FLY_UNAVAILABLE || status == FLY_DEADLINE_EXCEEDED) &&
             fly_clock_boot_ms() < spec->settle_until_ms && session_pause(OUTCOME_PAUSE_MAX_MS));
    return status == FLY_OK;
}

void launching_run(struct session *session, const struct launching_spec *spec,
                   struct launching_result *result)
{
    bool launched = false;

    run_tries(session, spec, result);
    if (result->end != OUTCOME_UNKNOWN || spec->key_given ||
        fly_clock_boot_ms() >= spec->settle_until_ms ||
        !cancel_key(session, spec, result->key, &launched)) {
        return;
    }
    struct launching_spec again = *spec;
    again.key = result->key;
    again.key_given = true;
    launching_result_fini(result);
    if (launched) {
        run_tries(session, &again, result);
        const Fly__V1__Refusal *refusal = result->failure.refusal;
        if (result->end == OUTCOME_NOT_DONE && (refusal == NULL || !refusal->settled)) {
            result->end = OUTCOME_UNKNOWN; /* the key has a VM, whatever this try was told */
        }
        return;
    }
    *result = (struct launching_result){.end = OUTCOME_NOT_DONE, .tries = result->tries};
    (void)failure_set(&result->failure, FLY_UNAVAILABLE,
                      "a node did not answer for a while, and nothing was launched");
    result->failure.reason = FLY__V1__REASON__REASON_OWNER_UNREACHABLE;
    result->failure.retryable = true;
}

const Fly__V1__Vm *launching_vm(const struct launching_result *result, size_t index)
{
    if (result->many != NULL) {
        return index < result->many->n_vms ? result->many->vms[index] : NULL;
    }
    return result->launched != NULL && index == 0 ? result->launched->vm : NULL;
}

bool launching_replayed(const struct launching_result *result)
{
    return result->many != NULL ? result->many->replayed
                                : result->launched != NULL && result->launched->replayed;
}

const char *launching_unknown_keys(const struct launching_result *result)
{
    return result->many != NULL ? result->many->unknown_keys : result->launched->unknown_keys;
}

void launching_result_fini(struct launching_result *result)
{
    rpc_reply_fini(&result->reply);
    failure_fini(&result->failure);
    result->launched = NULL;
    result->many = NULL;
}

static enum fly_status check_text(struct session *session, const struct keytext *text,
                                  int64_t timeout_ms, struct failure *failure)
{
    enum fly_status status = session_connect(session, timeout_ms, failure);
    struct fly_error error = {0};

    if (status != FLY_OK || keytext_check(text, session->hello->tags, session->hello->n_tags,
                                          session_wall_ms(session), &error) == FLY_OK) {
        return status;
    }
    *failure = (struct failure){.status = error.status,
                                .reason = FLY__V1__REASON__REASON_KEY_INVALID,
                                .connected = true,
                                .hint = "use the key exactly as the launch printed it"};
    (void)fly_copy_string(failure->message, sizeof failure->message, error.text);
    return error.status;
}

enum fly_status launching_settle(struct session *session, const struct keytext *text,
                                 int64_t timeout_ms, struct fly_key *key, struct failure *failure)
{
    int64_t until_ms = fly_clock_boot_ms() + timeout_ms;
    Fly__V1__CancelRequest request = FLY__V1__CANCEL_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct fly_key raw = text->raw;

    *failure = (struct failure){0};
    *key = text->key;
    if (text->doubtful[0] != '\0') {
        enum fly_status status = check_text(session, text, timeout_ms, failure);
        if (status != FLY_OK) {
            return status;
        }
    }
    if (!text->hashed_raw) {
        return FLY_OK;
    }
    request.key = (ProtobufCBinaryData){sizeof raw.bytes, raw.bytes};
    enum fly_status status = session_call_again(session, &rpc_edge_cancel, &request.base,
                                                until_ms - fly_clock_boot_ms(), &reply, failure);
    if (status == FLY_OK && ((const Fly__V1__CancelReply *)reply.message)->launched) {
        *key = raw;
    }
    rpc_reply_fini(&reply);
    return status;
}
