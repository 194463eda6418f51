tripod_test(firmware_images_test LABEL unit
  SOURCES images_test.cpp names_test.cpp peers_test.cpp
  DEPS tripod_kubelet_images tripod_sim)
