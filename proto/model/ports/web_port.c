#include "proto/model/ports/web_port.h"

#include <stddef.h>

#include "proto/base/check.h"

enum web_port web_port_of(uint32_t port)
{
    static const uint16_t usual[] = {80, 3000, 5000, 8000, 8080};
    static const uint16_t others[] = {21,   22,   25,   53,    67,    68,    110,  143,
                                      443,  445,  465,  587,   853,   993,   995,  1433,
                                      1883, 2222, 3306, 4222,  5432,  5672,  6379, 8443,
                                      8883, 9092, 9443, 11211, 22000, 25565, 27017};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(usual); i++) {
        if (usual[i] == port) {
            return WEB_PORT_USUAL;
        }
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(others); i++) {
        if (others[i] == port) {
            return WEB_PORT_OTHER_PROTOCOL;
        }
    }
    return WEB_PORT_UNKNOWN;
}
