/*
 * options - the times that `flyrpc protect` and `flyrpc volume standby` take.
 */
#ifndef FLY_CLIENT_APPS_STANDBY_OPTIONS_H
#define FLY_CLIENT_APPS_STANDBY_OPTIONS_H

#include <stdint.h>

/* An invalid value ends the command with a usage error. */
uint32_t standby_read_interval(const char *text); /* in milliseconds */
uint32_t standby_read_failover(const char *text); /* in seconds */

#endif
