/* keys - what becomes of each key of the Compose specification. */
#ifndef FLY_CLIENT_DEPLOY_COMPOSE_KEYS_H
#define FLY_CLIENT_DEPLOY_COMPOSE_KEYS_H

#include "client/deploy/compose/stack.h"

/* Notes every key that has no effect, and refuses every key that is unsupported or unknown. Where
 * that depends on the value, the code that translates the key decides. */
void keys_check(const struct stack *stack);

#endif
