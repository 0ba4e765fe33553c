#include "dash/api/machine_search.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "proto/base/check.h"
#include "proto/model/machine_labels.h"
#include "proto/model/text_search.h"

static const char separators[] = " \t,";

static bool add_condition(struct machine_search *search, const char *word)
{
    char where[FLY_WHERE_SIZE];
    struct fly_error error;

    memcpy(where, search->where, sizeof where);
    if (strchr(word, '=') == NULL || where_add_conditions(where, word, &error) != FLY_OK) {
        return false;
    }
    memcpy(search->where, where, sizeof where);
    return true;
}

void machine_search_parse(struct machine_search *search, const char *text)
{
    FLY_CHECK(strlen(text) < sizeof search->words);
    *search = (struct machine_search){.word_count = 0};
    char *word = search->words;

    for (text += strspn(text, separators); *text != '\0'; text += strspn(text, separators)) {
        const size_t size = strcspn(text, separators);
        memcpy(word, text, size);
        word[size] = '\0';
        text += size;
        if (!add_condition(search, word)) {
            word += size + 1;
            search->word_count++;
        }
    }
}

void machine_search_fetch(struct machine_search *search, struct session *session)
{
    if (search->word_count > 0) {
        holders_fetch_with_bookings(&search->holders, session);
    }
}

static bool has_device(const struct devices *devices, const char *word)
{
    for (size_t i = 0; i < FLY_ARRAY_COUNT(devices->kinds) && devices->kinds[i].count != 0; i++) {
        if (text_search_finds(word, devices->kinds[i].name)) {
            return true;
        }
    }
    return false;
}

static bool has_holder(const struct holders *holders, const struct picture_machine *machine,
                       const char *word)
{
    char slice[8];

    if (holders->count == 0 ||
        (machine->memory_free_bytes == machine->memory_bytes && machine->booked_s == 0)) {
        return false;
    }
    (void)snprintf(slice, sizeof slice, "%06x", machine->slice & 0xffffff);
    const struct machine_holders there = holders_of(holders, slice, machine->name);
    for (size_t i = 0; i < there.count; i++) {
        if (text_search_finds(word, there.vms[i]->subject) ||
            text_search_finds(word, there.vms[i]->name)) {
            return true;
        }
    }
    return false;
}

/* Only whole codes and the starts of words count, or "pi" would find all of Mississippi. */
static bool is_region(const struct picture_region *region, const char *word)
{
    const char *at = strcasestr(region->city, word);

    return strcasecmp(region->code, word) == 0 ||
           (at != NULL && (at == region->city || at[-1] == ' '));
}

/* A machine can be in several of these states at once. */
static bool is_in_state(const struct picture_machine *machine, const char *word)
{
    const enum care_state care = machine_care_state(machine->care);
    const struct {
        const char *word;
        bool holds;
    } states[] = {{"down", care == CARE_DOWN},
                  {"cleaning", care != CARE_NONE && care != CARE_DOWN},
                  {"failing", machine_care_fails(machine->care)},
                  {"cordoned", machine->cordoned},
                  {"unreachable", machine->unreachable}};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(states); i++) {
        if (states[i].holds && strcasecmp(states[i].word, word) == 0) {
            return true;
        }
    }
    return false;
}

bool machine_search_matches(const struct machine_search *search, const struct picture *picture,
                            uint32_t index, const struct picture_machine *machine)
{
    const struct machine_details *details = picture_details(picture, index);
    bool matches = where_matches(search->where, details->labels, machine->name);
    const char *word = search->words;

    for (size_t i = 0; matches && i < search->word_count; i++, word += strlen(word) + 1) {
        matches = text_search_finds(word, machine->name) ||
                  text_search_finds(word, details->labels) ||
                  text_search_finds(word, details->address) || is_in_state(machine, word) ||
                  has_device(picture_devices(picture, index), word) ||
                  is_region(picture_region_at(picture, machine->region), word) ||
                  has_holder(&search->holders, machine, word);
    }
    return matches;
}
