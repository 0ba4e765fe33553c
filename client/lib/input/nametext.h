/*
 * nametext - the name of a VM that a person's text means.
 *
 * Capitals, blanks around it and a dot at its end do not count, and an address such as
 * http://shop.localhost:7480/ means the VM that answers there. Pure.
 */
#ifndef FLY_CLIENT_NAMETEXT_H
#define FLY_CLIENT_NAMETEXT_H

#include "proto/base/status.h"
#include "proto/model/placement.h"

/* FLY_OK, or INVALID_ARGUMENT with words that go behind "--name: " and propose a name. */
enum fly_status nametext_read(const char *raw, char out[static FLY_NAME_SIZE],
                              struct fly_error *error);

#endif
