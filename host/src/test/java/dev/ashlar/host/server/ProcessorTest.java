package dev.ashlar.host.server;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;

class ProcessorTest {
  @Test
  void onlyAProcessorThatRulesOutAHypervisorIsPhysical() {
    assertTrue(Processor.isPhysical("processor\t: 0\nflags\t\t: fpu vme svm\n"));
    assertFalse(Processor.isPhysical("processor\t: 0\nflags\t\t: fpu hypervisor svm\n"));
    assertFalse(Processor.isPhysical("processor\t: 0\nFeatures\t: fp asimd\n"));
  }
}
