#include "client/cli/free_times.h"

#include <stdio.h>
#include <string.h>

#include "client/lib/output/holding.h"
#include "proto/auth/token_chain.h"
#include "proto/base/append.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum { LINE_SIZE = sizeof((struct free_times *)NULL)->lines[0] };

static struct obstacle_list list_of(Fly__V1__Obstacle *const *obstacles, size_t shown,
                                    uint32_t count)
{
    return (struct obstacle_list){obstacles, shown, count, holding_user_clock(),
                                  fly_clock_wall_ms()};
}

void free_times_reword(struct failure *failure)
{
    const Fly__V1__Refusal *r = failure->refusal;

    if (r != NULL && r->names_obstacles) {
        const struct obstacle_list list = list_of(r->obstacles, r->n_obstacles, r->obstacle_count);
        (void)fly_copy_string(failure->message, sizeof failure->message, r->summary);
        obstacle_words_add(&list, failure->message, sizeof failure->message);
    } else if (r != NULL && r->period_starts_at_ms != 0) {
        char period[HOLDING_TEXT_SIZE];
        size_t used = 0;
        fly_text_append(failure->message, sizeof failure->message, &used, "%s %s", r->summary,
                        holding_period_by(holding_user_clock(), r->period_starts_at_ms,
                                          r->period_ends_at_ms, period));
    }
}

/* One machine's times say nothing certain about a request for several. */
static bool is_single(const struct launching_spec *spec)
{
    return spec->count <= 1 && spec->more_count == 0;
}

static void advise_end(const struct obstacle_list *list, const struct launching_spec *spec,
                       bool has_options, char out[static LINE_SIZE])
{
    char sentence[OBSTACLE_SENTENCE_SIZE];
    char time[HOLDING_TIME_SIZE];
    const Fly__V1__Obstacle *o = obstacle_words_until(list, sentence);
    size_t used = 0;

    fly_text_append(out, LINE_SIZE, &used, "%s", sentence);
    if (o != NULL && has_options && spec->reserves) {
        fly_text_append(out, LINE_SIZE, &used, ": use --until \"%s\"%s",
                        list->clock(o->free_until_ms, HOLDING_EXACT, time),
                        spec->ttl_s != 0 ? " instead of --ttl" : "");
    } else if (o != NULL && has_options) {
        fly_text_append(out, LINE_SIZE, &used, ": use a --ttl that ends by then");
    }
}

/* A booking takes no command, so the advice is a whole new one. */
static void advise_start(const struct obstacle_list *list, const struct launching_spec *spec,
                         bool has_options, char out[static LINE_SIZE])
{
    char sentence[OBSTACLE_SENTENCE_SIZE];
    char time[HOLDING_TIME_SIZE];
    const Fly__V1__Obstacle *o = obstacle_words_from(list, sentence);
    size_t used = 0;

    if (o == NULL && spec->starts_ms != 0) {
        (void)obstacle_words_no_time(list, sentence);
    }
    fly_text_append(out, LINE_SIZE, &used, "%s", sentence);
    if (o == NULL || !has_options || o->bookable_until_ms == 0 || spec->lease_s != 0) {
        return;
    }
    fly_text_append(out, LINE_SIZE, &used, ": flyrpc reserve %s --at \"%s\"", o->machine,
                    list->clock(o->free_from_ms, HOLDING_EXACT, time));
    if (spec->ttl_s == 0 && spec->ends_ms == 0) {
        fly_text_append(out, LINE_SIZE, &used, " --ttl DURATION");
    } else {
        fly_text_append(out, LINE_SIZE, &used, " --until \"%s\"",
                        list->clock(o->bookable_until_ms, HOLDING_EXACT, time));
    }
}

static void advise_period(const Fly__V1__Refusal *refusal, const struct launching_spec *spec,
                          char out[static LINE_SIZE])
{
    char lead[OBSTACLE_SENTENCE_SIZE];
    char time[HOLDING_TIME_SIZE];
    size_t used = 0;

    (void)holding_user_clock()(refusal->bookable_from_ms, HOLDING_EXACT, time);
    fly_text_append(out, LINE_SIZE, &used, "%s for as long from %s: use --at \"%s\"",
                    obstacle_words_group(launching_count(spec), lead), time, time);
    if (spec->ttl_s == 0) {
        fly_text_append(out, LINE_SIZE, &used, " --until \"%s\"",
                        holding_user_clock()(refusal->bookable_until_ms, HOLDING_EXACT, time));
    }
}

static const Fly__V1__Holder *own_booking(Fly__V1__Holder *const *all, size_t count,
                                          const char *user)
{
    for (size_t i = 0; i < count; i++) {
        if (all[i]->starts_at_ms != 0 && strcmp(all[i]->subject, user) == 0) {
            return all[i];
        }
    }
    return NULL;
}

/* A request never takes its user's booking by itself, or two jobs of one user would share it. */
static void advise_inside(const struct command *command, const struct obstacle_list *list,
                          const struct launching_spec *spec, char out[static LINE_SIZE])
{
    struct token_claims claims;

    if (spec->starts_ms != 0 || !token_claims_peek(command->settings.token, &claims)) {
        return;
    }
    for (size_t i = 0; i < list->shown_count; i++) {
        const Fly__V1__Obstacle *o = list->shown[i];
        const Fly__V1__Holder *own = own_booking(o->holders, o->n_holders, claims.subject);
        own = own != NULL ? own : own_booking(o->bookings, o->n_bookings, claims.subject);
        if (own != NULL) {
            const char *word = own->name[0] != '\0' ? own->name : own->vm;
            (void)snprintf(out, LINE_SIZE,
                           "your own booking of %.63s is in the way: to work inside it, use "
                           "'flyrpc reserve --in %.63s -- COMMAND'",
                           o->machine, word);
            return;
        }
    }
}

struct free_times free_times_of_refusal(const struct command *command,
                                        const Fly__V1__Refusal *refusal,
                                        const struct launching_spec *spec)
{
    struct free_times times = {{"", ""}};

    if (refusal == NULL) {
        return times;
    }
    const struct obstacle_list list =
        list_of(refusal->obstacles, refusal->n_obstacles, refusal->obstacle_count);
    const bool is_group = spec->starts_ms != 0 && !is_single(spec);

    if (!is_group) {
        advise_end(&list, spec, is_single(spec), times.lines[0]);
    }
    if (refusal->bookable_from_ms != 0) {
        advise_period(refusal, spec, times.lines[1]);
    } else if (is_group) {
        (void)obstacle_words_no_time(&list, times.lines[1]);
    } else {
        advise_start(&list, spec, is_single(spec), times.lines[1]);
    }
    advise_inside(command, &list, spec, times.lines[2]);
    return times;
}

/* A waiter gets the machine without booking it. */
struct free_times free_times_of_waiter(const struct command *command,
                                       Fly__V1__Obstacle *const *obstacles, size_t count,
                                       const struct launching_spec *spec, bool is_first)
{
    const struct obstacle_list list = list_of(obstacles, count, (uint32_t)count);
    struct free_times times = {{"", ""}};

    advise_end(&list, spec, is_first && is_single(spec), times.lines[0]);
    advise_start(&list, spec, false, times.lines[1]);
    advise_inside(command, &list, spec, times.lines[2]);
    return times;
}

struct free_times free_times_of_extension(const Fly__V1__Refusal *refusal)
{
    const struct launching_spec spec = {.reserves = true};
    struct free_times times = {{"", ""}};

    if (refusal != NULL) {
        const struct obstacle_list list =
            list_of(refusal->obstacles, refusal->n_obstacles, refusal->obstacle_count);
        advise_end(&list, &spec, true, times.lines[0]);
    }
    return times;
}

bool free_times_given(const struct free_times *times)
{
    return times->lines[0][0] != '\0' || times->lines[1][0] != '\0' || times->lines[2][0] != '\0';
}

void free_times_say(const struct command *command, const struct free_times *times)
{
    for (size_t i = 0; i < FLY_ARRAY_COUNT(times->lines); i++) {
        if (times->lines[i][0] != '\0') {
            command_say(command, "hint: %s", times->lines[i]);
        }
    }
}
