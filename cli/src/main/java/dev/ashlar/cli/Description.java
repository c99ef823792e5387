package dev.ashlar.cli;

import java.util.List;
import org.apache.commons.cli.Option;

/**
 * The content of a help page.
 *
 * @param usage the command line after the program's name
 */
public record Description(
    String usage, String summary, String details, List<Option> options, List<String> examples) {}
