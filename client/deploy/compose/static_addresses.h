/*
 * static_addresses - Flylight assigns every address, so ipv4_address and ipv6_address are harmless
 * only if nothing else in the project mentions their value.
 */
#ifndef FLY_CLIENT_DEPLOY_COMPOSE_STATIC_ADDRESSES_H
#define FLY_CLIENT_DEPLOY_COMPOSE_STATIC_ADDRESSES_H

#include "client/deploy/compose/stack.h"

/* Adds a note or a refusal for each such key. It searches the project's settings, and the files
 * that services mount or are built from. Call it after mount_list_all. */
void static_addresses_check(const struct stack *stack);

#endif
