package dev.varve.lua;

import dev.varve.lua.Arithmetic.Operator;
import dev.varve.lua.Expression.Constant;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Parses expressions by recursive descent, and operators by their strengths. */
final class ExpressionParser {

    private final Lexer lexer;
    private final Scopes scopes;

    /** Parses the body of a function. */
    private final Supplier<Statement> statements;

    ExpressionParser(Lexer lexer, Scopes scopes, Supplier<Statement> statements) {
        this.lexer = lexer;
        this.scopes = scopes;
        this.statements = statements;
    }

    Expression[] list() {
        List<Expression> list = new ArrayList<>();
        do {
            list.add(expression());
        } while (lexer.accept(Token.COMMA));
        return list.toArray(Expression[]::new);
    }

    Expression expression() {
        return expression(0);
    }

    /** Parses an expression whose operators all bind more strongly than the one before it. */
    private Expression expression(int strength) {
        lexer.enter();
        Expression left = operand();
        while (lexer.token.leftStrength > strength) {
            Token operator = lexer.token;
            lexer.advance();
            left = binary(operator, left, expression(operator.rightStrength));
        }
        return lexer.leave(left);
    }

    private Expression binary(Token operator, Expression left, Expression right) {
        int line = lexer.lastLine;
        return switch (operator) {
            case AND, OR -> Expression.Choice.of(operator == Token.OR, left, right);
            case EQUAL, UNEQUAL -> new Comparison.Equality(line, operator == Token.EQUAL, left, right);
            case LESS, GREATER -> new Comparison.Order(line, operator == Token.GREATER, false, left, right);
            case LESS_OR_EQUAL, GREATER_OR_EQUAL ->
                new Comparison.Order(line, operator == Token.GREATER_OR_EQUAL, true, left, right);
            case CONCAT -> Concatenation.of(line, left, right);
            case PLUS -> Arithmetic.of(line, Operator.ADD, left, right);
            case MINUS -> Arithmetic.of(line, Operator.SUBTRACT, left, right);
            case STAR -> Arithmetic.of(line, Operator.MULTIPLY, left, right);
            case SLASH -> Arithmetic.of(line, Operator.DIVIDE, left, right);
            case PERCENT -> Arithmetic.of(line, Operator.MODULO, left, right);
            case CARET -> Arithmetic.of(line, Operator.POWER, left, right);
            default -> throw new IllegalArgumentException(operator + " is not an operator");
        };
    }

    private Expression operand() {
        return switch (lexer.token) {
            case NOT, MINUS, HASH -> unary(lexer.token);
            case NUMBER -> constant(lexer.number);
            case STRING -> constant(lexer.text);
            case NIL -> constant(null);
            case TRUE, FALSE -> constant(lexer.token == Token.TRUE);
            case OPEN_BRACE -> table();
            case DOTS -> {
                if (!scopes.useVarargs()) {
                    throw lexer.errorNear("cannot use '...' outside a vararg function");
                }
                lexer.advance();
                yield new Expression.Varargs();
            }
            case FUNCTION -> {
                lexer.advance();
                yield function(false, lexer.line);
            }
            default -> suffixed();
        };
    }

    private Expression unary(Token operator) {
        lexer.advance();
        Expression operand = expression(Token.UNARY_STRENGTH);
        return switch (operator) {
            case NOT -> Comparison.Not.of(operand);
            case HASH -> new Length(lexer.lastLine, operand);
            default -> Arithmetic.negation(lexer.lastLine, operand);
        };
    }

    private Expression constant(@Nullable Object value) {
        lexer.advance();
        return new Constant(value);
    }

    /** Parses a name or parentheses, and the fields and calls after them. */
    Expression suffixed() {
        Expression result = primary();
        while (true) {
            switch (lexer.token) {
                case DOT -> result = field(result);
                case OPEN_BRACKET -> {
                    Expression key = bracketed();
                    result = new Variable.Field(lexer.lastLine, result, key);
                }
                case COLON -> {
                    lexer.advance();
                    result = call(result, lexer.expectName());
                }
                case OPEN_PARENTHESIS, OPEN_BRACE, STRING -> result = call(result, null);
                default -> {
                    return result;
                }
            }
        }
    }

    private Expression primary() {
        int line = lexer.line;
        if (lexer.token == Token.NAME) {
            return scopes.resolve(lexer.expectName());
        } else if (!lexer.accept(Token.OPEN_PARENTHESIS)) {
            throw lexer.errorNear("unexpected symbol");
        }
        Expression inner = expression();
        lexer.expectClosing(Token.CLOSE_PARENTHESIS, Token.OPEN_PARENTHESIS, line);
        return inner instanceof Constant ? inner : new Expression.Enclosed(inner);
    }

    /** Parses a dot or colon, and a name. */
    Variable field(Expression object) {
        lexer.advance();
        Constant key = new Constant(lexer.expectName());
        return new Variable.Field(lexer.lastLine, object, key);
    }

    private Expression bracketed() {
        lexer.advance();
        Expression key = expression();
        lexer.expect(Token.CLOSE_BRACKET);
        return key;
    }

    private Expression call(Expression target, @Nullable String method) {
        int line = lexer.line;
        Expression[] arguments = {};
        if (lexer.token == Token.STRING || lexer.token == Token.OPEN_BRACE) {
            arguments = new Expression[] {operand()};
        } else if (lexer.token != Token.OPEN_PARENTHESIS) {
            throw lexer.errorNear("function arguments expected");
        } else if (line != lexer.lastLine) {
            throw lexer.errorNear("ambiguous syntax (function call x new statement)");
        } else {
            lexer.advance();
            arguments = lexer.token == Token.CLOSE_PARENTHESIS ? arguments : list();
            lexer.expectClosing(Token.CLOSE_PARENTHESIS, Token.OPEN_PARENTHESIS, line);
        }
        return new FunctionCall(line, target, method, arguments);
    }

    private Expression table() {
        int line = lexer.line;
        List<@Nullable Expression> keys = new ArrayList<>();
        List<Expression> values = new ArrayList<>();
        lexer.advance();
        while (lexer.token != Token.CLOSE_BRACE) {
            Expression key = null;
            if (lexer.token == Token.OPEN_BRACKET || (lexer.token == Token.NAME && lexer.assignmentFollows())) {
                key = lexer.token == Token.NAME ? constant(lexer.text) : bracketed();
                lexer.expect(Token.ASSIGN);
            }
            keys.add(key);
            values.add(expression());
            if (!lexer.accept(Token.COMMA) && !lexer.accept(Token.SEMICOLON)) {
                break;
            }
        }
        lexer.expectClosing(Token.CLOSE_BRACE, Token.OPEN_BRACE, line);
        return new TableConstructor(line, keys.toArray(Expression[]::new), values.toArray(Expression[]::new));
    }

    /** Parses the parameters and the body of a function. A method also has the parameter {@code self}. */
    Expression function(boolean isMethod, int line) {
        List<String> parameters = new ArrayList<>(isMethod ? List.of("self") : List.of());
        boolean varargs = false;
        lexer.expect(Token.OPEN_PARENTHESIS);
        if (lexer.token != Token.CLOSE_PARENTHESIS) {
            do {
                varargs = lexer.accept(Token.DOTS);
                if (!varargs && lexer.token != Token.NAME) {
                    throw lexer.errorNear("<name> or '...' expected");
                } else if (!varargs) {
                    parameters.add(lexer.expectName());
                }
            } while (!varargs && lexer.accept(Token.COMMA));
        }
        scopes.beginFunction(line, parameters, varargs);
        lexer.expect(Token.CLOSE_PARENTHESIS);
        Statement body = statements.get();
        lexer.expectClosing(Token.END, Token.FUNCTION, line);
        return new FunctionDefinition(scopes.endFunction(body));
    }
}
