"""The parts of ../chart."""
