# Erlang, account and folders come from the image of the earlier release, and the server from conda-forge.
FROM rabbitmq:4.0.5-management
COPY lib/rabbitmq /opt/rabbitmq-4.2
RUN sed -i 's/^SYS_PREFIX=.*/SYS_PREFIX=/' /opt/rabbitmq-4.2/sbin/rabbitmq-defaults
ENV PATH=/opt/rabbitmq-4.2/sbin:$PATH
