#include "proto/model/obstacle_words.h"

#include <string.h>

#include "proto/base/append.h"
#include "proto/model/booking.h"
#include "proto/model/care_wire.h"
#include "proto/model/placing.h"

enum {
    CLAUSE_SIZE = 512,
    HOLDERS_NAMED = 2,
    OUTPUT_SHOWN = 80,
    REST_SIZE = sizeof "; and 4294967295 more machines"
};

static bool ends_before(const Fly__V1__Holder *a, const Fly__V1__Holder *b)
{
    return a->ends_at_ms != 0 && (b->ends_at_ms == 0 || a->ends_at_ms < b->ends_at_ms);
}

/* The holder that ends first, other than `except`. */
static const Fly__V1__Holder *first_to_end(const Fly__V1__Obstacle *o,
                                           const Fly__V1__Holder *except)
{
    const Fly__V1__Holder *first = NULL;

    for (size_t i = 0; i < o->n_holders; i++) {
        if (o->holders[i] != except && (first == NULL || ends_before(o->holders[i], first))) {
            first = o->holders[i];
        }
    }
    return first;
}

static void add_holders(const struct obstacle_list *list, const Fly__V1__Obstacle *o,
                        char out[static CLAUSE_SIZE], size_t *used)
{
    const Fly__V1__Holder *holder = NULL;
    char until[HOLDING_TEXT_SIZE];

    for (size_t i = 0; i < HOLDERS_NAMED && (holder = first_to_end(o, holder)) != NULL; i++) {
        fly_text_append(out, CLAUSE_SIZE, used, "%s by %s %s%s%s", i > 0 ? ", and" : " is in use",
                        holder->subject, holder->held ? "(" : "",
                        holding_until_time(list->clock, holder->held, holder->ends_at_ms, until),
                        holder->held ? ")" : "");
    }
    if (o->n_holders > HOLDERS_NAMED || o->holders_incomplete) {
        fly_text_append(out, CLAUSE_SIZE, used, ", among others");
    }
}

/* A refusal has room only for the end of a long output. */
static void add_care(const Fly__V1__MachineCare *care, int64_t now_ms, char out[static CLAUSE_SIZE],
                     size_t *used)
{
    Fly__V1__MachineCare shown = *care;
    char text[CARE_TEXT_SIZE];

    while (strlen(shown.output) > OUTPUT_SHOWN || (shown.output[0] & 0xc0) == 0x80) {
        shown.output++;
    }
    fly_text_append(out, CLAUSE_SIZE, used, " is %s", care_describe(&shown, now_ms, text));
}

static void add_booking(const struct obstacle_list *list, const Fly__V1__Obstacle *o,
                        char out[static CLAUSE_SIZE], size_t *used)
{
    const Fly__V1__Holder *first = o->bookings[0];
    char period[HOLDING_TEXT_SIZE];

    fly_text_append(out, CLAUSE_SIZE, used, " is booked by %s%s %s", first->subject,
                    first->maintenance ? " for a maintenance" : "",
                    holding_period_by(list->clock, first->starts_at_ms, first->ends_at_ms, period));
}

/* False: nothing is known but that the machine has no room. */
static bool describe(const struct obstacle_list *list, const Fly__V1__Obstacle *o,
                     char out[static CLAUSE_SIZE])
{
    const bool is_open = strcmp(o->state, "free") == 0 || strcmp(o->state, "full") == 0;
    size_t used = 0;

    fly_text_append(out, CLAUSE_SIZE, &used, "%s", o->machine);
    if (o->n_bookings > 0 && (is_open || strcmp(o->state, "cleaning") == 0)) {
        add_booking(list, o, out, &used);
        if (o->n_holders == 0) {
            return true;
        }
        fly_text_append(out, CLAUSE_SIZE, &used, ", and");
    }
    if (is_open && o->n_holders == 0 && o->care == NULL) {
        return false;
    }
    if (is_open && o->n_holders > 0) {
        add_holders(list, o, out, &used);
        fly_text_append(out, CLAUSE_SIZE, &used, "%s", o->care != NULL ? ", and" : "");
    }
    if (o->care != NULL && strcmp(o->state, "cordoned") != 0 &&
        strcmp(o->state, "unreachable") != 0) {
        add_care(o->care, list->now_ms, out, &used);
        return true;
    }
    if (is_open) {
        return true;
    }
    fly_text_append(out, CLAUSE_SIZE, &used, " is %s", o->state);
    if (strcmp(o->state, "cordoned") == 0 && o->cordoned_by[0] != '\0') {
        fly_text_append(out, CLAUSE_SIZE, &used, " by %s", o->cordoned_by);
    }
    if (strcmp(o->state, "cordoned") == 0 && o->cordon_reason[0] != '\0') {
        fly_text_append(out, CLAUSE_SIZE, &used, " (%s)", o->cordon_reason);
    }
    if (o->n_bookings > 0) {
        fly_text_append(out, CLAUSE_SIZE, &used, ", and");
        add_booking(list, o, out, &used);
    }
    return true;
}

bool obstacle_words_cover(const struct obstacle_list *list, size_t max)
{
    char clause[CLAUSE_SIZE];

    for (size_t i = 0; i < list->shown_count; i++) {
        if (!describe(list, list->shown[i], clause) || strlen(clause) >= max) {
            return false;
        }
    }
    return list->shown_count > 0;
}

void obstacle_words_add(const struct obstacle_list *list, char *message, size_t max)
{
    char clause[CLAUSE_SIZE];
    uint32_t named = 0;
    size_t used = strlen(message);
    const char *separator = used == 0 ? "" : strchr(message, ':') != NULL ? "; " : ": ";
    for (size_t i = 0; i < list->shown_count; i++) {
        const size_t spare = named == 0 || named + 1 == list->count ? 0 : REST_SIZE;
        if (describe(list, list->shown[i], clause) &&
            used + strlen(separator) + strlen(clause) + spare < max) {
            fly_text_append(message, max, &used, "%s%s", separator, clause);
            separator = "; ";
            named++;
        }
    }
    if (named > 0 && named < list->count && used + REST_SIZE < max) {
        fly_text_append(message, max, &used, "; and %u more machine%s", list->count - named,
                        list->count - named > 1 ? "s" : "");
    }
}

/* --- what would work --- */

enum { MINUTE_MS = 60000 };

static bool lacks(const Fly__V1__Obstacle *o, enum placing_lack lack)
{
    for (size_t i = 0; i < o->n_why_not; i++) {
        if (strcmp(o->why_not[i], placing_code(lack)) == 0) {
            return true;
        }
    }
    return false;
}

/* Otherwise the quota does. */
static bool booking_ends_gap(const Fly__V1__Obstacle *o)
{
    return o->n_bookings > 0 &&
           o->bookings[0]->starts_at_ms - booking_ms(o->clean_s) < o->free_until_ms + MINUTE_MS;
}

const Fly__V1__Obstacle *obstacle_words_until(const struct obstacle_list *list,
                                              char out[static OBSTACLE_SENTENCE_SIZE])
{
    const Fly__V1__Obstacle *best = NULL;
    char time[HOLDING_TIME_SIZE];
    size_t used = 0;

    out[0] = '\0';
    for (size_t i = 0; i < list->shown_count; i++) {
        const Fly__V1__Obstacle *o = list->shown[i];
        best = o->free_until_ms > (best != NULL ? best->free_until_ms : 0) ? o : best;
    }
    if (best == NULL) {
        return NULL;
    }
    fly_text_append(out, OBSTACLE_SENTENCE_SIZE, &used, "%s %s until %s", best->machine,
                    booking_ends_gap(best) || !lacks(best, PLACING_QUOTA_IN_USE)
                        ? "is free"
                        : "fits your quota",
                    list->clock(best->free_until_ms, HOLDING_EXACT, time));
    if (booking_ends_gap(best) && best->clean_s != 0) {
        fly_text_append(out, OBSTACLE_SENTENCE_SIZE, &used,
                        ", because %s's booking at %s needs a cleaning first",
                        best->bookings[0]->subject,
                        list->clock(best->bookings[0]->starts_at_ms, HOLDING_EXACT, time));
    } else if (booking_ends_gap(best)) {
        fly_text_append(out, OBSTACLE_SENTENCE_SIZE, &used, ", when %s's booking starts",
                        best->bookings[0]->subject);
    }
    return best;
}

/* NULL: every holder has an end. */
static const Fly__V1__Holder *find_endless(const Fly__V1__Obstacle *o, bool held)
{
    for (size_t i = 0; i < o->n_holders; i++) {
        if (o->holders[i]->ends_at_ms == 0 && (o->holders[i]->held != 0) == held) {
            return o->holders[i];
        }
    }
    return NULL;
}

const Fly__V1__Obstacle *obstacle_words_from(const struct obstacle_list *list,
                                             char out[static OBSTACLE_SENTENCE_SIZE])
{
    const Fly__V1__Obstacle *best = NULL;
    char time[HOLDING_TIME_SIZE];
    size_t used = 0;

    out[0] = '\0';
    for (size_t i = 0; i < list->shown_count; i++) {
        const Fly__V1__Obstacle *o = list->shown[i];
        if (o->free_from_ms != 0 && (best == NULL || o->free_from_ms < best->free_from_ms)) {
            best = o;
        }
    }
    if (best == NULL) {
        return NULL;
    }
    /* A running command may outlast the end that a booking assumes for it. */
    const bool is_assumed = best->bookable_until_ms != 0 && find_endless(best, true) != NULL;
    const char *bar = lacks(best, PLACING_AWAITED)        ? ", without passing a waiter"
                      : lacks(best, PLACING_QUOTA_IN_USE) ? ", within your quota"
                                                          : NULL;
    fly_text_append(out, OBSTACLE_SENTENCE_SIZE, &used, "%s %s from %s", best->machine,
                    is_assumed || bar != NULL ? "can be booked" : "is free",
                    list->clock(best->free_from_ms, HOLDING_EXACT, time));
    if (best->free_from_until_ms != 0) {
        fly_text_append(out, OBSTACLE_SENTENCE_SIZE, &used, " until %s",
                        list->clock(best->free_from_until_ms, HOLDING_EXACT, time));
    }
    if (bar != NULL || best->clean_s != 0) {
        fly_text_append(out, OBSTACLE_SENTENCE_SIZE, &used, "%s",
                        bar != NULL ? bar : ", after a cleaning");
    }
    return best;
}

static bool word_no_time(const Fly__V1__Obstacle *o, char out[static OBSTACLE_SENTENCE_SIZE])
{
    const Fly__V1__Holder *endless = find_endless(o, false);
    size_t used = 0;

    if (o->no_time == FLY__V1__NO_TIME__NO_TIME_ENDLESS_HOLDER && endless != NULL) {
        fly_text_append(out, OBSTACLE_SENTENCE_SIZE, &used,
                        "no time works until %s or an admin gives that VM an end, with `flyrpc "
                        "extend %s DURATION --shorten`",
                        endless->subject, endless->vm);
    } else if (o->no_time == FLY__V1__NO_TIME__NO_TIME_CLOSED) {
        fly_text_append(out, OBSTACLE_SENTENCE_SIZE, &used, "no time works while %s is %s",
                        o->machine, o->state);
    } else if (o->no_time == FLY__V1__NO_TIME__NO_TIME_CALENDAR_FULL) {
        fly_text_append(out, OBSTACLE_SENTENCE_SIZE, &used,
                        "no time works until a booking of %s has started or is destroyed; see "
                        "`flyrpc list --booked`",
                        o->machine);
    } else if (o->no_time == FLY__V1__NO_TIME__NO_TIME_QUOTA) {
        fly_text_append(
            out, OBSTACLE_SENTENCE_SIZE, &used,
            "no time works while your VMs without an end leave too little of your quota for %s",
            o->machine);
    } else if (o->no_time == FLY__V1__NO_TIME__NO_TIME_TOO_FAR) {
        fly_text_append(out, OBSTACLE_SENTENCE_SIZE, &used,
                        "%s has no later gap that long within the %d days that can be booked",
                        o->machine, BOOKING_AHEAD_MAX_S / (24 * 3600));
    }
    return used > 0;
}

const Fly__V1__Obstacle *obstacle_words_no_time(const struct obstacle_list *list,
                                                char out[static OBSTACLE_SENTENCE_SIZE])
{
    out[0] = '\0';
    for (size_t i = 0; i < list->shown_count; i++) {
        if (word_no_time(list->shown[i], out)) {
            return list->shown[i];
        }
    }
    return NULL;
}

const char *obstacle_words_group(uint32_t count, char out[static OBSTACLE_SENTENCE_SIZE])
{
    size_t used = 0;

    if (count > 2) {
        fly_text_append(out, OBSTACLE_SENTENCE_SIZE, &used, "all %u machines", count);
    } else {
        fly_text_append(out, OBSTACLE_SENTENCE_SIZE, &used, "%s",
                        count == 2 ? "both machines" : "a machine");
    }
    fly_text_append(out, OBSTACLE_SENTENCE_SIZE, &used, " can be booked");
    return out;
}
