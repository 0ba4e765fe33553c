# Compose services in a simulated cluster.

file(GLOB simservices_sources CONFIGURE_DEPENDS *.c)
add_executable(sim_services ${simservices_sources})
target_link_libraries(sim_services PRIVATE fly_apps fly_options fly_sanitize)

if(FLY_SANITIZE) # a seed takes ten times as long
    fly_test(NAME sim.services COMMAND sim_services 1 15)
else()
    fly_test(NAME sim.services COMMAND sim_services 1 150)
endif()
set_tests_properties(sim.services PROPERTIES LABELS sim)
