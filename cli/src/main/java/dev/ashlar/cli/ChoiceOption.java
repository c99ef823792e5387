package dev.ashlar.cli;

import java.util.List;
import org.apache.commons.cli.Option;

/**
 * An option whose value is one of a few fixed words, which tab completion offers. The command that
 * has the option still checks the value.
 */
public final class ChoiceOption extends Option {
  private static final long serialVersionUID = 1;

  private final String[] choices;

  /**
   * @param argument the placeholder of the value; it ends in {@code ,...} if the value is a list
   */
  public ChoiceOption(String name, String argument, String description, List<String> choices) {
    super(null, name, true, description);
    setArgName(argument);
    this.choices = choices.toArray(String[]::new);
  }

  public List<String> choices() {
    return List.of(choices);
  }

  /** Whether the value may have several choices, separated by commas. */
  public boolean takesList() {
    return getArgName().endsWith(",...");
  }
}
