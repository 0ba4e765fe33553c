#include "proto/model/teams.h"

#include <stdio.h>
#include <string.h>

#include "proto/base/bytes.h"
#include "proto/base/id.h"
#include "proto/model/machine_labels.h"

enum { TEXT_MAX = 1024 };

_Static_assert(FLY_TEAMS_SIZE + TEAMS_MAX <= FLY_MACHINE_LABELS_SIZE, "teams fit the labels");

static size_t item_size(const char *item)
{
    size_t size = 0;

    while (item[size] != '\0' && item[size] != ',') {
        size++;
    }
    return size;
}

static const char *next_item(const char *item)
{
    item += item_size(item);
    return item + (*item == ',');
}

/* False: it does not fit, and the list has not changed. */
static bool append(char *list, size_t max, const char *sign, const char *item)
{
    const size_t used = strlen(list);
    const int size = snprintf(list + used, max - used, "%s%s%.*s", used > 0 ? "," : "", sign,
                              (int)item_size(item), item);

    if (used + (size_t)size >= max) {
        list[used] = '\0';
    }
    return used + (size_t)size < max;
}

static const char *find(const char *list, const char *team, size_t size)
{
    while (*list != '\0' && (item_size(list) != size || memcmp(list, team, size) != 0)) {
        list = next_item(list);
    }
    return list;
}

bool team_name_ok(const char *name)
{
    return fly_name_ok(name) && name[0] != '-';
}

bool teams_parse(const char *text, char out[static FLY_TEAMS_SIZE])
{
    char lower[TEXT_MAX + 1];
    char sorted[FLY_MACHINE_LABELS_SIZE];
    size_t count = 0;

    out[0] = '\0';
    if (!fly_copy_string(lower, sizeof lower, text)) {
        return false;
    }
    for (char *c = lower; *c != '\0'; c++) {
        *c = *c >= 'A' && *c <= 'Z' ? (char)(*c - 'A' + 'a') : *c;
    }
    if (machine_labels_parse(lower, sorted) != NULL || strlen(sorted) >= FLY_TEAMS_SIZE) {
        return false;
    }
    for (const char *at = sorted; *at != '\0'; at = next_item(at)) {
        char name[FLY_NAME_SIZE] = "";
        if (!append(name, sizeof name, "", at) || !team_name_ok(name) || ++count > TEAMS_MAX) {
            return false;
        }
    }
    /* A stray separator must not read as "everybody". */
    return (count > 0 || text[strspn(text, " ")] == '\0') &&
           fly_copy_string(out, FLY_TEAMS_SIZE, sorted);
}

bool teams_ok(const char *list)
{
    char parsed[FLY_TEAMS_SIZE];

    return list[0] == '\0' || (teams_parse(list, parsed) && strcmp(parsed, list) == 0);
}

bool teams_have(const char *list, const char *team)
{
    return *find(list, team, strlen(team)) != '\0';
}

bool teams_add(char list[static FLY_TEAMS_SIZE], const char *more)
{
    char both[2 * FLY_TEAMS_SIZE];
    char parsed[FLY_TEAMS_SIZE];

    return (size_t)snprintf(both, sizeof both, "%s %s", list, more) < sizeof both &&
           teams_parse(both, parsed) && fly_copy_string(list, FLY_TEAMS_SIZE, parsed);
}

bool labels_with_teams(const char *teams, const char *labels,
                       char out[static FLY_MACHINE_LABELS_SIZE])
{
    static const char sign[] = {TEAM_SIGN, '\0'};
    bool is_complete = true;

    if (teams[0] == '\0') {
        return fly_copy_string(out, FLY_MACHINE_LABELS_SIZE, labels);
    }
    out[0] = '\0';
    for (; *teams != '\0'; teams = next_item(teams)) {
        (void)append(out, FLY_MACHINE_LABELS_SIZE, sign, teams);
    }
    for (; *labels != '\0'; labels = next_item(labels)) {
        is_complete = append(out, FLY_MACHINE_LABELS_SIZE, "", labels) && is_complete;
    }
    return is_complete;
}

const char *labels_without_teams(const char *labels)
{
    while (labels_have_teams(labels)) {
        labels = next_item(labels);
    }
    return labels;
}

char *teams_of_labels(const char *labels, char out[static FLY_TEAMS_SIZE])
{
    out[0] = '\0';
    for (; labels_have_teams(labels); labels = next_item(labels)) {
        (void)append(out, FLY_TEAMS_SIZE, "", labels + 1);
    }
    return out;
}

bool teams_admit(const char *labels, const char *user_teams)
{
    if (!labels_have_teams(labels)) {
        return true;
    }
    for (; user_teams != NULL && labels_have_teams(labels); labels = next_item(labels)) {
        if (*find(user_teams, labels + 1, item_size(labels + 1)) != '\0') {
            return true;
        }
    }
    return user_teams != NULL && strcmp(user_teams, TEAMS_ALL) == 0;
}
