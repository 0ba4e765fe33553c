#include "proto/model/guests.h"

#include <string.h>

#include "proto/base/id.h"
#include "proto/model/word_list.h"

static const char *first_of(const char *list)
{
    return list[0] != '\0' ? list : NULL;
}

bool guests_have(const char *list, const char *user)
{
    char name[WORD_LIST_WORD_SIZE];

    for (const char *at = first_of(list); word_list_next(&at, name);) {
        if (strcmp(name, user) == 0) {
            return true;
        }
    }
    return false;
}

bool guests_add(char list[static FLY_GUESTS_SIZE], const char *user)
{
    char name[WORD_LIST_WORD_SIZE];
    size_t count = 0;

    if (guests_have(list, user)) {
        return true;
    }
    for (const char *at = first_of(list); word_list_next(&at, name);) {
        count++;
    }
    return count < GUESTS_MAX && strlen(list) + (count > 0) + strlen(user) < FLY_GUESTS_SIZE &&
           fly_append_string(list, FLY_GUESTS_SIZE, count > 0 ? "," : "") &&
           fly_append_string(list, FLY_GUESTS_SIZE, user);
}

void guests_remove(char list[static FLY_GUESTS_SIZE], const char *user)
{
    char rest[FLY_GUESTS_SIZE] = "";
    char name[WORD_LIST_WORD_SIZE];

    for (const char *at = first_of(list); word_list_next(&at, name);) {
        if (strcmp(name, user) != 0) {
            (void)guests_add(rest, name);
        }
    }
    memcpy(list, rest, sizeof rest);
}

bool vm_access_ok(const struct vm_access *access)
{
    char again[FLY_GUESTS_SIZE] = "";
    char name[WORD_LIST_WORD_SIZE];

    for (const char *at = first_of(access->guests); word_list_next(&at, name);) {
        if (!fly_name_ok(name) || !guests_add(again, name)) {
            return false;
        }
    }
    return strcmp(again, access->guests) == 0 && access->continues >> 60 == 0 &&
           (access->offered_to[0] == '\0' || fly_name_ok(access->offered_to));
}

bool access_request_ok(enum access_change change, const char *user)
{
    return change >= ACCESS_ALLOWED && change <= ACCESS_WITHDRAWN &&
           (fly_name_ok(user) || (change == ACCESS_WITHDRAWN && user[0] == '\0'));
}
