#include "node/platform/domains/core/access.h"

#include <stdio.h>
#include <string.h>

static const Fly__V1__DomainRecord *longest_match(const struct domain_set *set, const char *name,
                                                  const char *path)
{
    const Fly__V1__DomainRecord *found = NULL;
    size_t found_length = 0;

    for (size_t i = domain_seek(set, name, "", ""); domain_is_at(set, i, name); i++) {
        const Fly__V1__DomainRecord *r = set->entries[i].record;
        const Fly__V1__StoredRoute *route =
            domain_in_effect(&set->entries[i]) ? route_match(r, path) : NULL;
        if (route != NULL && strlen(route->path) > found_length) {
            found = r;
            found_length = strlen(route->path);
        }
    }
    return found;
}

const Fly__V1__DomainRecord *domain_serving(const struct domain_set *set, const char *name,
                                            const char *path)
{
    const Fly__V1__DomainRecord *exact = longest_match(set, name, path);
    const char *parent = strchr(name, '.');
    char wildcard[DOMAIN_NAME_SIZE + 1];

    if (exact != NULL || parent == NULL || domain_is_wildcard(name)) {
        return exact;
    }
    (void)snprintf(wildcard, sizeof wildcard, "*%s", parent);
    /* The first claim to a name takes all of its paths from a wildcard. */
    return domain_lead(set, name) == NULL ? domain_lead(set, wildcard)
                                          : longest_match(set, wildcard, path);
}

static bool exempts_more(const Fly__V1__StoredRoute *old, const Fly__V1__StoredRoute *route)
{
    for (size_t i = 0; i < route->n_exempt_paths; i++) {
        if (route_protects(old, route->exempt_paths[i])) {
            return true;
        }
    }
    return false;
}

static bool widens(const Fly__V1__StoredRoute *old, const Fly__V1__StoredRoute *route)
{
    return old == NULL || old->port != route->port || strcmp(old->service, route->service) != 0 ||
           strcmp(old->redirect, route->redirect) != 0 ||
           strcmp(old->stripped_prefix, route->stripped_prefix) != 0 ||
           (route_has_password(old) && !route_has_password(route)) || exempts_more(old, route);
}

void domain_note_author(const Fly__V1__DomainRecord *present, Fly__V1__DomainRecord *next,
                        struct domain_authors *authors)
{
    const char *path = authors->added.path;
    const Fly__V1__StoredRoute *route = route_find(next, path);
    size_t count = 0;

    if (route == NULL || !widens(present != NULL ? route_find(present, path) : NULL, route)) {
        return;
    }
    for (size_t i = 0; i < next->n_authors && count < ROUTES_MAX; i++) {
        const Fly__V1__StoredRoute *other = route_find(next, next->authors[i]->path);
        if (other != NULL && other != route) {
            authors->list[count++] = next->authors[i];
        }
    }
    authors->list[count++] = &authors->added;
    next->authors = authors->list;
    next->n_authors = count;
}
