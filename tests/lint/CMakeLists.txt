# One ctest entry per rule; each proves itself on bad samples before it looks at the tree.
find_package(Python3 REQUIRED COMPONENTS Interpreter)
foreach(rule layers calls sizes shape settings links layout support)
  add_test(NAME lint_${rule} COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/lint.py ${rule}
           WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  set_tests_properties(lint_${rule} PROPERTIES LABELS lint TIMEOUT 300)
endforeach()
