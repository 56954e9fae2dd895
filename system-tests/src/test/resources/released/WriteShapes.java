import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.Parameter;
import java.lang.reflect.Type;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Prints {@code Shapes.java}, a program that depends on the exact shape of the released types. The argument is
 * {@code classes.txt}, and the released jars are on the class path.
 */
final class WriteShapes {

    private static final String HEAD = """
            /**
             * Takes every public record apart, switches over every sealed type and enum without a default, and
             * implements every open interface. A new component, case or abstract method makes it fail to compile.
             * Generated from the released classes by {@code write-classes}. Never change it.
             */
            final class Shapes {
            """;

    private WriteShapes() {}

    public static void main(String[] arguments) throws Exception {
        List<String> names = Files.readAllLines(Path.of(arguments[0])).stream()
                .map(line -> line.substring(0, line.indexOf(':')))
                .distinct()
                .toList();
        System.out.print(HEAD);
        for (String name : names) {
            Class<?> type = Class.forName(name);
            if (type.isRecord()) {
                printSwitch(type, List.of(pattern(type)));
            } else if (type.isEnum()) {
                printSwitch(type, Arrays.stream(type.getEnumConstants()).map(each -> ((Enum<?>) each).name()).toList());
            } else if (type.isSealed()) {
                printSwitch(type, cases(type).stream().map(each -> name(each) + " _").toList());
            } else if (type.isInterface()) {
                printImplementation(type);
            }
        }
        System.out.println("}");
    }

    private static String pattern(Class<?> record) {
        return Arrays.stream(record.getRecordComponents())
                .map(each -> "\n                    " + name(each.getGenericType()) + " " + each.getName())
                .collect(Collectors.joining(",", name(record) + "(", ")"));
    }

    /** Returns the classes that a value of a sealed type can have, subclasses first. */
    private static Set<Class<?>> cases(Class<?> type) {
        Set<Class<?>> cases = new LinkedHashSet<>();
        if (type.isSealed()) {
            for (Class<?> permitted : type.getPermittedSubclasses()) {
                cases.addAll(cases(permitted));
            }
        }
        if (!type.isSealed() || !Modifier.isAbstract(type.getModifiers())) {
            cases.add(type);
        }
        return cases;
    }

    private static void printSwitch(Class<?> type, List<String> cases) {
        System.out.printf("%n    static int match(%s given) {%n        return switch (given) {%n", name(type));
        for (int i = 0; i < cases.size(); i++) {
            System.out.printf("            case %s -> %d;%n", cases.get(i), i);
        }
        System.out.printf("        };%n    }%n");
    }

    private static void printImplementation(Class<?> type) {
        System.out.printf("%n    static final class Own%s implements %s {%n", type.getSimpleName(), name(type));
        Method[] methods = type.getMethods();
        Arrays.sort(methods, Comparator.comparing(Method::toString));
        for (Method method : methods) {
            if (Modifier.isAbstract(method.getModifiers())) {
                List<String> parameters = new ArrayList<>();
                for (Parameter parameter : method.getParameters()) {
                    parameters.add(name(parameter.getParameterizedType()) + " " + parameter.getName());
                }
                System.out.printf(
                        "        @Override public %s %s(%s) { throw new UnsupportedOperationException(); }%n",
                        name(method.getGenericReturnType()), method.getName(), String.join(", ", parameters));
            }
        }
        System.out.println("    }");
    }

    private static String name(Type type) {
        return type.getTypeName().replace('$', '.');
    }
}
