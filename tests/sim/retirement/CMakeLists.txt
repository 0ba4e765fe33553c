# The simulator of a retired slice's end, and planted bugs that it must find.

add_library(sim_retirement_world OBJECT main.c)
target_link_libraries(sim_retirement_world PUBLIC fly_slice fly_options fly_sanitize)
add_executable(sim_retirement)
target_link_libraries(sim_retirement PRIVATE sim_retirement_world)
if(FLY_SANITIZE) # each seed allocates whole slices, and takes a hundred times as long
    fly_test(NAME sim.retirement COMMAND sim_retirement 30)
    set_tests_properties(sim.retirement PROPERTIES LABELS sim)
    return()
endif()
fly_test(NAME sim.retirement COMMAND sim_retirement)
fly_test(NAME sim.retirement_sweep COMMAND sim_retirement 5000)
set_tests_properties(sim.retirement PROPERTIES LABELS sim)
set_tests_properties(sim.retirement_sweep PROPERTIES LABELS "sim;slow")

set(core ${CMAKE_SOURCE_DIR}/node/slice/core/leader/retirement.c)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${core})

# If `right` is no longer in the core, the mutant has no bug and its test fails.
function(retirement_mutant name right wrong)
    file(READ ${core} source)
    string(REPLACE "${right}" "${wrong}" source "${source}")
    file(GENERATE OUTPUT ${name}.c CONTENT "${source}")
    add_executable(sim_retirement_${name} ${CMAKE_CURRENT_BINARY_DIR}/${name}.c)
    target_link_libraries(sim_retirement_${name} PRIVATE sim_retirement_world)
    target_compile_options(sim_retirement_${name} PRIVATE -w)
    fly_test(NAME sim.retirement_${name} COMMAND sim_retirement_${name} 20000)
    set_tests_properties(sim.retirement_${name} PROPERTIES LABELS "sim;slow" PASS_REGULAR_EXPRESSION violation)
endfunction()

retirement_mutant(never_closed "r->intake = RETIREMENT_CLOSED" "")
retirement_mutant(reopened "? RETIREMENT_CLOSED" "? RETIREMENT_OPEN")
retirement_mutant(unread_peers "view.has_read_peers" "true")
retirement_mutant(unstored "!view.is_stored" "false")
retirement_mutant(remembered_key "sum->records == 0" "sum->vms_started == 0")
retirement_mutant(queue "!has_queues(o)" "true")
retirement_mutant(text_keys "!view.may_record_texts" "true")
retirement_mutant(keys_never_expire "drop_expired_keys(o, now)" "")
