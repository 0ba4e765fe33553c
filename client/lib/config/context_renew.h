/*
 * context_renew - a context's token gets a successor once half of its life is over, so that whoever
 * uses flyrpc now and then stays signed in. The context then also takes the CA's newest
 * certificate. Shell.
 */
#ifndef FLY_CLIENT_CONTEXT_RENEW_H
#define FLY_CLIENT_CONTEXT_RENEW_H

#include "client/lib/config/settings.h"

/* After a command has ended: asks the edge that signed, at most once an hour and for 2 s, and keeps
 * what it gives. `settings`: as they were resolved. Failures are passed over, as there is time. */
void context_renew(const struct settings *settings, const char *ca_pem);

#endif
