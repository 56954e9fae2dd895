package dev.varve.cli.server;

import java.util.Locale;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/**
 * Whether a node founds a cluster.
 *
 * @param wanted true if it does
 * @param nodes the number of nodes of the new cluster; 0 if it is not given
 */
record Bootstrap(boolean wanted, int nodes) {

    static final Bootstrap NO = new Bootstrap(false, 0);

    /** Reads a number, or {@code true} and {@code false}. */
    static final class Converter implements ITypeConverter<Bootstrap> {
        @Override
        public Bootstrap convert(String text) {
            return switch (text.toLowerCase(Locale.ROOT)) {
                case "true" -> new Bootstrap(true, 0);
                case "false" -> NO;
                default -> new Bootstrap(true, nodes(text));
            };
        }

        private static int nodes(String text) {
            int nodes = text.matches("[0-9]{1,2}") ? Integer.parseInt(text) : 0;
            if (nodes == 0) {
                throw new TypeConversionException("'" + text + "' is not a number of nodes from 1 to 99");
            }
            return nodes;
        }
    }
}
