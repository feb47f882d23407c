"""The programs of a Python image. `commands` chooses one by the arguments of the instance."""
