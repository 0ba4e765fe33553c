#include "client/command/database/password_text.h"

#include <stdbool.h>
#include <string.h>

#include "client/deploy/compose/stack.h"

/* A shorter password may be an ordinary word in another value. */
enum { UNIQUE_SIZE_MIN = 20 };

static bool is_host_of(const char *database, const char *host)
{
    const size_t size = strcspn(host, ":/?,; \"'");
    const size_t name = strlen(database);

    return strncmp(host, database, name) == 0 &&
           (size == name || (size == name + strlen(".internal") &&
                             strncmp(host + name, ".internal", size - name) == 0));
}

/* Redis takes an empty user for its default one. */
static bool is_user(const struct password_change *change, const char *user, size_t size)
{
    return size == 0 || (size == strlen(change->user) && strncmp(user, change->user, size) == 0);
}

static const char *splice_password(const struct password_change *change, const char *value,
                                   size_t start, size_t size)
{
    return stack_format("%.*s%s%s", (int)start, value, change->password, value + start + size);
}

/* Finds the next URL of the database and its user. `start`, where the search begins, becomes the
 * position of the URL's password. */
static bool find_in_url(const struct password_change *change, const char *value, size_t *start,
                        size_t *size)
{
    for (const char *user = value + *start; (user = strstr(user, "://")) != NULL;) {
        user += strlen("://");
        const char *colon = user + strcspn(user, ":@/ ");
        const char *at = colon + strcspn(colon, "@/ ");
        if (*colon == ':' && *at == '@' && is_user(change, user, (size_t)(colon - user)) &&
            is_host_of(change->database, at + 1)) {
            *start = (size_t)(colon + 1 - value);
            *size = (size_t)(at - colon - 1);
            return true;
        }
    }
    return false;
}

const char *password_in_url(const struct password_change *change, const char *value)
{
    size_t start = 0;
    size_t size = 0;

    return find_in_url(change, value, &start, &size) && size >= UNIQUE_SIZE_MIN
               ? stack_format("%.*s", (int)size, value + start)
               : NULL;
}

static const char *replace_in_urls(const struct password_change *change, const char *value)
{
    for (size_t start = 0, size = 0; find_in_url(change, value, &start, &size);) {
        value = splice_password(change, value, start, size);
    }
    return value;
}

/* `rest` follows a password. */
static bool leads_to_other(const struct password_change *change, const char *rest)
{
    for (size_t i = 0; rest[0] == '@' && i < change->other_count; i++) {
        if (is_host_of(change->others[i], rest + 1)) {
            return true;
        }
    }
    return false;
}

static const char *replace_earlier(const struct password_change *change, const char *name,
                                   const char *value, const char *old)
{
    if (strlen(old) < UNIQUE_SIZE_MIN) {
        const bool is_password =
            strcasestr(name, "PASS") != NULL || strcasestr(name, "PWD") != NULL;
        return is_password && old[0] != '\0' && strcmp(value, old) == 0 ? change->password : value;
    }
    for (size_t from = 0; strstr(value + from, old) != NULL;) {
        from = (size_t)(strstr(value + from, old) - value);
        if (leads_to_other(change, value + from + strlen(old))) {
            from += strlen(old);
        } else {
            value = splice_password(change, value, from, strlen(old));
            from += strlen(change->password);
        }
    }
    return value;
}

char *password_replace(const struct password_change *change, const char *name, const char *value)
{
    const char *changed = replace_in_urls(change, value);

    for (size_t i = 0; i < change->earlier_count; i++) {
        changed = replace_earlier(change, name, changed, change->earlier[i]);
    }
    return strcmp(changed, value) != 0 ? stack_format("%s", changed) : NULL;
}
