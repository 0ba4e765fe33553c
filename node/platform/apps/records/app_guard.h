/* app_guard - which of an app's addresses the passwords of its domains close. */
#ifndef FLY_NODE_APPS_RECORDS_APP_GUARD_H
#define FLY_NODE_APPS_RECORDS_APP_GUARD_H

#include "node/platform/domains/core/target.h"

struct front;

/* `app` may be NULL. */
enum target_guard app_guard_of(const struct front *f, const Fly__V1__App *app);
bool app_guard_closes_address(const struct front *f, const Fly__V1__App *app);
/* What one claim closes. */
enum target_guard app_guard_of_claim(const struct front *f, const struct domain_entry *claim);
/* Grows with each change of the domains. */
uint64_t app_guard_version(const struct front *f);
/* Calls `each` for every claim that closes something. */
void app_guard_each(const struct front *f, void (*each)(void *user, const Fly__V1__DomainRecord *r),
                    void *user);

#endif
