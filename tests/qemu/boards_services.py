"""A web application on three boards finds its database by name, and a laptop on their network reaches it at a load balancer's address,
while each board loses its power in turn. Prints how long the laptop went without an answer; the goal is 3 s."""

from emulated_boards import Options
from web_steps import BALANCED, OVERRIDES, PORT, laptop_of, lose_each_board, start_application

ON_REQUEST = True
TEST_SECONDS_MAX = 900
OPTIONS = Options(pods=True, forwards=((BALANCED, PORT),), overrides=OVERRIDES)


def test_the_application_finds_its_database_and_the_laptop_finds_it(t):
    start_application(t)


def test_it_answers_while_each_board_is_dead_in_turn(t):
    lose_each_board(t, {"by its address": laptop_of(t)})
